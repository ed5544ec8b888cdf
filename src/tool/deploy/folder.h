/* A bound file or directory on its way from this machine to the containers. Everything blocks.
 *
 *     folder.c      lists it here, compares it with the data center, and says what will happen
 *     version.c     stores a version of it, which never changes
 *     checkout.c    applies a version to a path to which containers write (merge.h)
 *     tree.c        knows the paths in the account's tree, and talks to that */
#ifndef TOOL_DEPLOY_FOLDER_H
#define TOOL_DEPLOY_FOLDER_H

#include "tool/deploy/deploy.h"
#include "tool/deploy/merge.h"

struct folder {
	const char *shown;
	const char *path;          /* on this machine; NULL if a stored version is wanted */
	const char *live;          /* NULL if it is read-only */
	const char *present;       /* the version that runs, or NULL */
	const char *version;       /* that is wanted; NULL for an empty, writable directory */
	struct str excludes, base; /* as in struct sync_walk */
	struct file_table files;
	struct merge_rules rules;
	/* These only seed a path that nothing has written to. */
	LIST_OF(struct sync_message) databases;
	bool had_version;  /* also if that has been pruned since */
	bool is_new;       /* its version has yet to be stored */
	bool ledger_stale; /* it must be written, even if no file changes */
	bool has_data;     /* files that no deploy manages are there */
	bool done;         /* it has been checked out */
};

/* --- folder.c --- */

bool path_is_database(const char *path, uint32_t mode);
int folder_list(struct deploy *d, struct source_file *s, const char *path, struct err *e);
/* Decides the fate of each file, and s->version. Needs the images, for their users. */
int folder_compare(struct deploy *d, struct source_file *s, struct err *e);
/* Adds notes and refusals. */
void folder_report(struct deploy *d, const struct folder *f);
size_t folder_count(const struct folder *f, enum file_fate fate);

/* --- ignore.c --- */

/* The patterns of every .tritonignore that can speak of `path`, and what they are relative to. */
int ignored_read(struct deploy *d, const char *path, struct str *excludes, struct str *base,
                 struct err *e);
bool is_ignored(struct str excludes, struct str base, struct str path);

/* --- git.c; without git or a checkout, nothing is tracked --- */

void git_mark_tracked(struct folder *f);
/* A file that git ignores now has been taken out of git, not deleted. */
void git_unmark_ignored(struct folder *f);

/* --- version.c --- */

const char *version_path(struct deploy *d, struct str hex); /* of the image with this id */
/* Stands for it in the plan. */
const char *version_foreseen(struct deploy *d, const struct folder *f);
int version_store(struct deploy *d, struct folder *f, struct err *e); /* sets f->version */

/* --- tree_versions.c: for a data center that knows no projects --- */

const char *tree_version_path(struct deploy *d, const struct folder *f);
int tree_version_store(struct deploy *d, const struct folder *f, struct err *e);

/* --- checkout.c --- */

/* Reads f->present into `stored`. A version that is lost counts as none. */
void stored_read(struct deploy *d, struct folder *f);
/* Reads the ledger and the files at f->live. */
int live_read(struct deploy *d, struct folder *f, struct err *e);
void overwrites_mark(struct deploy *d, struct folder *f);
struct folder *checkout_of_version(struct deploy *d, const char *version, const char *live,
                                   struct err *e);
void checkout_add(struct deploy *d, struct folder *f);

/* --- tree.c --- */

struct str tree_path(struct deploy *d, const char *below);
/* Calls `each` with the paths below m.path, as a file_row has them. */
int tree_list(struct deploy *d, struct sync_message m, sync_entry_fn *each, void *ctx,
              struct err *e);
/* Leaves `out` empty if there is no such file. */
int tree_fetch(struct deploy *d, struct str path, struct buf *out, struct err *e);
int tree_send(struct deploy *d, const struct sync_message *change, struct err *e);
int tree_push(struct deploy *d, const char *shown, const struct sync_plan *plan, struct err *e);
int tree_await(struct deploy *d, struct err *e); /* the changes that were sent */

/* The message that puts what the row wants below `root`. */
struct sync_message row_message(struct arena *a, const struct file_row *row, const char *root);
void sync_plan_add(struct arena *a, struct sync_plan *plan, struct sync_message m);

#endif
