/* Backups with data (docs/failures/backup.md). The command runs wherever an operator can reach the
 * API, and streams tar files to restic, which compresses, deduplicates and encrypts them. The data
 * is in pieces, which never change, so a backup reads only those that the one before it lacks:
 *
 *   blobs/ID        the bytes of an object, or of a part of one
 *   layers/DIGEST   a layer or the configuration of an image
 *   packs/TREE/ID   blocks of a volume or of an instance's disk
 *
 * A volume shares packs with its snapshots, which are objects. The name of such a pack is only an
 * alias of that blob.
 *
 * New pieces go into archives, /data.tar, which have the tag archive=NAME. The head, /triton.tar,
 * is written last. It has the tag name=BACKUP, and uses=NAME for each archive that it needs:
 *
 *   state           what `triton backup FILE` writes
 *   lists           JSON: those archives, the trees, which are the volumes and disks, and the gaps
 *   index           JSON: where each piece is; repeated for every thousand
 *   aliases         JSON: the piece that each stands for; likewise, and absent if there is none
 *   manifests       those of all trees, end to end
 *   end             a line for each thing that is missing, up to a limit
 *
 * The head has the tag `complete` if nothing is missing. A backup with gaps has `partial`, and
 * needs=BACKUP for each older one that they name.
 *
 * The first format, which is still read, has only a head. Between `state` and `end` it holds
 * blobs/ID, images/ACCOUNT/ID/ with the files of `docker save`, and an empty volumes/ACCOUNT/NAME
 * for each volume whose snapshot triton-backup-BACKUP is among the objects.
 */
#ifndef TOOL_BACKUP_BACKUP_H
#define TOOL_BACKUP_BACKUP_H

#include "codec/source.h"
#include "model/backup/backup.h"
#include "tool/admin.h"
#include "tool/backup/restic.h"

#define BACKUP_SCHEDULE_ROUTE "/triton/v1/backup/schedule"
#define RESTORE_DATA_DIR      "/var/lib/triton"

#define BACKUP_STALL_MS (BACKUP_LEASE_S * 1000 / 2) /* a node may have to fetch an image first */

struct backup_totals;

struct backup_command { /* of `triton backup` and `triton restore` */
	struct admin admin;
	bool off, now, images, check, exclusive;
	const char *dest, *key, *keep, *every, *name, *data_dir;
	const char *volume, *objects, *to;
	bool full, volumes;
};

/* --- the state alone (tool/backup/cli.c) --- */

int backup_to(struct admin *c, const char *path, struct err *e);
/* `data`: as for backup_restore(). */
int restore_from(const char *path, const char *data_dir, struct str data, struct err *e);

/* --- command.c: these return the exit status --- */

int backup_data_command(struct backup_command *c, int words, char **word);
int restore_data_command(struct backup_command *c, int words, char **word);
int backup_schedule_command(struct backup_command *c, int words, char **word); /* schedule.c */
int backup_agent_main(int argc, char **argv);                                  /* agent.c */
int backup_describe_main(int argc, char **argv);                               /* describe.c */
void backup_totals_print(struct admin *c, const struct backup_totals *t, const char *outcome);
bool backup_is_dest(const char *word);
/* "2 images whose last copy went with a removed node", or nothing. */
struct str backup_losses_text(struct arena *a, struct backup_losses lost);
void backup_status_print(struct arena *a, const struct backup_status *s);

/* --- save.c, load.c, pick.c --- */

struct backup_totals {
	struct str name;
	int64_t objects, images, volumes, instances, bytes;
	int64_t read;     /* bytes that came from the data center */
	int64_t sent;     /* bytes that were new to the destination */
	int64_t kept;     /* objects that a restore has not replaced */
	int64_t problems; /* things that were left out */
	int64_t began_ns; /* of a backup from which a volume was staged */
	struct backup_losses lost;
};

struct backup_order {
	int64_t keep; /* 0: all */
	bool full;    /* it takes over nothing from the backup before */
	bool by_job;  /* of the schedule, so it is read back before it counts */
};

/* Fails also if it stored a backup that has problems, unless that is partial. */
int backup_save(struct admin *c, struct restic *repo, struct backup_order order,
                struct backup_totals *out, struct err *e);
/* An empty `name` is the latest good backup. `parts` is as for restic_check(). Unless that is the
 * whole, only the head of the backup is read besides. */
int backup_verify(struct restic *repo, struct str name, int64_t parts, struct backup_totals *out,
                  struct err *e);
int backup_load_state(struct restic *repo, struct str name, const char *data_dir, struct err *e);
int backup_load_data(struct admin *c, struct restic *repo, struct backup_totals *out,
                     struct err *e);
/* Those of the backup `name` that `wanted` lists, as ACCOUNT/ID,... */
int backup_load_images(struct admin *c, struct restic *repo, struct str name, struct str wanted,
                       struct backup_totals *out, struct err *e);
/* Those of the backup `name` that have no copy any more. */
int backup_load_blobs(struct admin *c, struct restic *repo, struct str name,
                      struct backup_totals *out, struct err *e);
int backup_pick_volume(struct backup_command *q, struct restic *repo, struct backup_totals *out,
                       struct err *e);
/* Stores the files of that very volume, from the backup `name`, as the snapshot VOLUME@NAME. */
struct volume;
int backup_stage_volume(struct admin *c, struct restic *repo, struct str name,
                        const struct volume *v, struct str snapshot, struct backup_totals *out,
                        struct err *e);
int backup_pick_objects(struct backup_command *q, struct restic *repo, struct backup_totals *out,
                        struct err *e);

struct saved_volume {
	struct str backup, account, name;
	int64_t size; /* 0 in the first format */
};

DEFINE_LIST(saved_volumes, struct saved_volume);

/* Of the backup `name`, or of all if that is empty. */
int backup_list_volumes(struct restic *repo, struct str name, struct saved_volumes *out,
                        struct err *e);

/* --- read_back.c, for the job. EUCLEAN: the data center has been told of damage --- */

/* Reads what is due after the backup `name`, and reports the outcome. */
int backup_read_back(struct admin *c, struct restic *repo, struct str name, struct err *e);
/* `e` is why a backup has failed. It stays unless damage is found, which may be the cause. */
void backup_diagnose(struct admin *c, struct restic *repo, struct err *e);
/* Reports `e` as damage of that repository, and returns -1. */
int backup_report_damage(struct admin *c, struct str repository, struct err *e);

/* --- common.c --- */

/* A request whose answer, if `f` is given, is decoded into `a`. */
int backup_call(struct admin *c, struct arena *a, const char *method, struct str target,
                const struct field *f, void *out, struct err *e);
int backup_status_get(struct admin *c, struct backup_status *out, struct err *e);
/* `before` may be NULL. */
int backup_step(struct admin *c, const struct backup_step *q, struct backup_status *before,
                struct err *e);
/* Did the node reject that one request, rather than go away? */
bool backup_was_rejected(const struct err *e);

/* On stderr: a line that is rewritten on a terminal, else one every ten seconds. */
void backup_progress(const struct backup_totals *t, const char *doing);
void backup_progress_end(void);
/* Counts and prints `why`, and returns it as a line. */
struct str backup_problem(struct backup_totals *t, struct arena *a, const struct err *why);

/* A path in a new private directory below $TMPDIR. */
struct scratch {
	char dir[256], path[272];
};
int scratch_make(struct scratch *s, struct err *e);
void scratch_remove(struct scratch *s); /* fine when zeroed, and twice */
#define auto_scratch __attribute__((cleanup(scratch_remove))) struct scratch
int scratch_file(struct err *e); /* an open file there that has no name */
int scratch_write(void *fd, const void *p, size_t n, struct err *e); /* a tar_write_fn for that */
int scratch_append(int fd, struct source from, struct err *e);       /* EIO: `from` has failed */
int scratch_empty(int fd, struct err *e);

#endif
