/* A bound file or directory (deploy/folder.h) on its way from this machine. Everything blocks.
 *
 *     folder.c      lists it here, compares it with the data center, and says what will happen
 *     version.c     stores a version of it, which never changes
 *     upload.c      stores the checkout of a path to which containers write */
#ifndef TOOL_DEPLOY_FOLDER_H
#define TOOL_DEPLOY_FOLDER_H

#include "deploy/folder.h"
#include "tool/deploy/deploy.h"

/* --- database.c --- */

bool path_is_database(const char *path, uint32_t mode);

/* --- folder.c --- */

int folder_list(struct deploy *d, struct source_file *s, const char *path, struct err *e);
/* Decides the fate of each file, and s->version. Needs the images, for their users. */
int folder_compare(struct deploy *d, struct source_file *s, struct err *e);
/* Adds notes and refusals. */
void folder_report(struct deploy *d, const struct folder *f);
void overwrites_mark(struct deploy *d, struct folder *f);

/* --- files.c --- */

/* A link or ".." may lead anywhere, so the plan says where. Returns whether it may be sent. */
bool outside_note(struct deploy *d, const struct source_file *s, const char *path);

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

/* --- tree.c --- */

int tree_push(struct deploy *d, const char *shown, const struct sync_plan *plan, struct err *e);

/* The message that puts what the row wants below `root`. */
struct sync_message row_message(struct arena *a, const struct file_row *row, const char *root);
void sync_plan_add(struct arena *a, struct sync_plan *plan, struct sync_message m);

#endif
