/* A bound file or directory, with all that merge.h compares. Everything blocks. */
#ifndef DEPLOY_FOLDER_H
#define DEPLOY_FOLDER_H

#include "deploy/merge.h"
#include "deploy/tree.h"

struct folder {
	const char *shown;
	const char *path;          /* on the client's machine; NULL if a stored version is wanted */
	const char *live;          /* NULL if it is read-only */
	const char *present;       /* the version that runs, or NULL */
	const char *version;       /* that is wanted; NULL for an empty, writable directory */
	struct str excludes, base; /* as in struct sync_walk */
	struct file_table files;
	struct merge_rules rules;
	/* These only seed a path that nothing has written to. */
	LIST_OF(struct sync_message) databases;
	bool had_version;    /* also if that has been pruned since */
	bool is_new;         /* its version has yet to be stored */
	bool ledger_stale;   /* it must be written, even if no file changes */
	bool ledger_damaged; /* so no file is deleted */
	bool has_data;       /* files that no deploy manages are there */
};

struct str ledger_path(struct remote *dc, const char *live);

/* Reads f->present into `stored`, with `proves` from its contents. A version that is lost counts as
 * none. */
void stored_read(struct remote *dc, struct folder *f, bool proves);
/* Reads the ledger and the files at f->live. */
int live_read(struct remote *dc, struct folder *f, struct err *e);
/* Returns whether `shown`, as given to --overwrite, names any of its files. */
bool folder_overwrite(struct folder *f, struct str shown);

/* Reads all sides for f->version at f->live. Without f->present, that is the ledger's version. */
int folder_read_version(struct remote *dc, struct folder *f, struct err *e);
/* Lets it delete only what f->present has brought. */
void folder_limit_to_present(struct folder *f);

size_t folder_count(const struct folder *f, enum file_fate fate);
bool folder_has_fate(const struct folder *f, const struct file_row *row, enum file_fate fate);
bool folder_changes_files(const struct folder *f);

#endif
