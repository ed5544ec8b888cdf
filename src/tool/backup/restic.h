/* The destination of backups with data: a repository of restic, which runs as a child. Each of its
 * snapshots is one tar file: the head of a backup, or an archive of data (backup.h). All calls
 * block; errors quote restic. */
#ifndef TOOL_BACKUP_RESTIC_H
#define TOOL_BACKUP_RESTIC_H

#include "codec/field.h"

#include <sys/types.h>

struct restic {
	struct arena *a;
	const char *dest, *location, *key; /* location: dest as restic writes it */
	pid_t pid;                         /* of the running child, which has the next three */
	int stream, output, errors;
	bool warned;     /* of a list that is not whole */
	struct str id;   /* once restic_identify() has asked for it */
	bool has_region; /* from AWS_REGION, which restic does not read, and not tried yet */
};

struct stored_backup {
	struct str name;                /* first, for str_order() */
	struct str id;                  /* restic's */
	struct str datacenter, cluster; /* cluster: the data center's UUID */
	struct str mark;  /* the id of a snapshot that says that it is complete (first format) */
	struct strs uses; /* the names of the archives that have its data */
	bool complete;
	bool partial;      /* it counts for all but its gaps (model/backup/backup_gaps.h) */
	struct strs needs; /* the names of the older backups that fill those */
	bool damaged;      /* one of those is gone, so it is neither complete nor partial */
	bool is_archive;   /* it is no backup, and has only an id, a name and a cluster */
};

DEFINE_LIST(stored_backups, struct stored_backup); /* oldest first */

struct stored {
	struct stored_backups backups, archives;
	struct str warning; /* restic's, if the lists may lack something that it could not read */
};

/* Checks the arguments, and runs nothing. */
int restic_init(struct restic *r, struct arena *a, const char *dest, const char *key,
                struct err *e);

/* ENOENT: there is no repository. It tells the user once if the lists may not be whole. */
int restic_list(struct restic *r, struct stored *out, struct err *e);
/* NULL if there is none of that name. */
const struct stored_backup *stored_find(const struct stored_backups *all, struct str name);
int restic_create(struct restic *r, struct err *e);
/* Makes use of what an interrupted backup has stored. Failure only costs time. */
void restic_resume(struct restic *r);
int restic_identify(struct restic *r, struct err *e);
/* Checks that no file is missing, and reads every byte of a set of parts (model/backup/backup.h),
 * which may be empty. EBADMSG: restic has found errors. */
int restic_check(struct restic *r, int64_t parts, struct err *e);

/* Write the tar file to r->stream. Only restic_write_end() keeps it; that adds to *added. */
int restic_write_begin(struct restic *r, const struct stored_backup *b, struct err *e);
int restic_write_end(struct restic *r, int64_t *added, struct err *e);

/* Read the tar file from r->stream. Neither this nor restic_abort() allocates from r->a, which the
 * thread of an upload (loader.h) may be using. */
int restic_read_begin(struct restic *r, const struct stored_backup *b, struct err *e);

/* Stops the child, if there is one. If it has failed by itself, its error replaces `e`. */
void restic_abort(struct restic *r, struct err *e);

/* Deletes the backups of `cluster` that are older than its last `keep` complete or partial ones and
 * that those do not need, and with `archives` also its archives that no remaining backup uses. It
 * fails if `all` has a warning. */
int restic_prune(struct restic *r, const struct stored *all, struct str cluster, int64_t keep,
                 bool archives, struct err *e);

#endif
