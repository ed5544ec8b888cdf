/* The commands of the object store (model/object/object.h). */
#ifndef STORE_CMD_OBJECT_H
#define STORE_CMD_OBJECT_H

#include "model/object/bucket.h"
#include "object/keys.h"
#include "store/cmd.h"

/* One change of an account's tree, and what it adds to the account's usage. */
struct edit {
	struct command_env *c;
	struct object_tree tree;
	struct str login;
	struct str account; /* object_walk_account(), if a path was walked */
	int64_t objects, bytes;
	bool bypass;     /* locks in governance mode do not hold */
	bool forgetting; /* an operator removes the account: no lock holds */
	bool at_once;    /* as in struct object_change */
};

/* --- commands on names (cmd/object.c) --- */

/* CMD_OBJECT_PUT within another command. Completes q->object. */
int object_apply_put(struct command_env *c, struct object_change *q, struct err *e);
/* Removes some of the account's objects. 1: there are more. */
int objects_forget_account(struct command_env *c, struct str login, struct err *e);

/* --- entries and their accounting (cmd/edit.c) --- */

struct edit edit_of(struct command_env *c, struct str login);
/* Walks a path of the caller; an operator may name any account. */
int edit_begin(struct edit *x, struct command_env *c, struct str path, struct object_walk *w,
               struct err *e);
/* The same for what a change names. */
int edit_locate(struct edit *x, struct command_env *c, const struct object_change *q,
                struct object_walk *w, struct err *e);
/* Checks the quota and records the usage. */
int edit_finish(struct edit *x, struct err *e);
int edit_record(struct edit *x, struct err *e);      /* without the check */
int edit_close_usage(struct edit *x, struct err *e); /* of an account that is removed */
struct object directory_new(struct command_env *c);

/* In a bucket with versioning, these two keep the object as a version, whichever API asks. */
/* Writes the entry at the end of the walk, with missing parents, and releases what it replaces. */
int edit_write(struct edit *x, struct object_walk *w, struct object *obj, struct err *e);
/* Removes the last entry of the walk, and its empty ancestors deeper than `keep`. */
int edit_remove(struct edit *x, struct object_walk *w, size_t keep, struct err *e);
/* Deletes an entry, if it exists, without regard to its parent. */
int edit_delete(struct edit *x, struct str key, struct err *e);
int64_t object_weight(const struct object *obj); /* how many objects it counts for */

/* The steps of those. An entry is counted when it is made, and released when it is destroyed; in
 * between it may be linked and unlinked. Nothing is destroyed in any other way, so edit_release()
 * is where locks hold. */
void edit_count(struct edit *x, const struct object *obj);
int edit_release(struct edit *x, const struct object *obj, struct err *e);
int edit_link(struct edit *x, struct object_walk *w, const struct object *obj, struct err *e);
int edit_unlink(struct edit *x, struct object_walk *w, size_t keep, struct err *e);
int edit_save(struct edit *x, const struct object_walk *w, struct err *e); /* the last entry */
/* A folder with entries only loses its mark, and goes with the last of them. */
int folder_remove(struct edit *x, struct object_walk *w, struct err *e);
int flat_branches_add(struct command_env *c, const struct flat_map *m, struct str key,
                      struct err *e);
/* Deletes the entry, and branches that are left empty. */
int flat_delete(struct command_env *c, const struct flat_map *m, struct str key, struct err *e);

/* --- versions (cmd/version.c) --- */

/* Gives `next` its id and default lock. The object at the end of the walk, which the caller then
 * replaces or unlinks, goes into the history, or is released if both are null versions. */
int version_supersede(struct edit *x, const struct object_walk *w, struct object *next,
                      struct err *e);
/* Supersedes it, or nothing, by a delete marker. */
int version_hide(struct edit *x, struct object_walk *w, size_t keep, struct object *marker,
                 struct err *e);
/* S3's delete. `destroy`: the request named this version. */
int key_remove(struct edit *x, struct object_walk *w, bool destroy, struct object *out,
               struct err *e);
/* ENOTEMPTY if the bucket has something outside the tree. */
int bucket_check_empty(struct edit *x, const struct object_walk *w, struct err *e);
int bucket_versioning_check(const struct bucket_versioning *v, struct err *e);

/* --- multipart uploads (cmd/upload.c) --- */

struct str expiry_key(struct arena *a, int64_t ns, struct str id);

/* --- packs that snapshots share (cmd/pack.c) --- */

/* For a new packed blob of `x`. */
int packs_link(struct edit *x, const struct strs *ids, struct err *e);
/* Leaves in `whole`, which has lost its last link, the parts that nothing else links to, and
 * refunds their bytes. */
int packs_release(struct edit *x, struct str id, struct blob *whole, struct err *e);

/* --- settings of S3 buckets (cmd/s3_setting.c) --- */

/* `out` is empty if the bucket has none of that kind. */
int s3_setting_load(struct edit *x, struct str bucket, const char *kind, struct str *out,
                    struct err *e);
/* Removes at most so many of a bucket, or with STR_NONE of the account. 1: there may be more. */
int s3_settings_forget(struct edit *x, struct str bucket, size_t most, struct err *e);
/* Keeps the login of an account that is being removed from becoming the name of a shared bucket, if
 * it has public objects: that bucket would answer for their URLs. */
int s3_login_retire(struct edit *x, struct err *e);

/* --- blobs (cmd/blob.c) --- */

int storage_load(struct command_env *c, struct storage *out, struct err *e);
int storage_save(struct command_env *c, const struct storage *s, struct err *e);
int blob_load(struct command_env *c, struct str id, struct blob *out, struct err *e);
int blob_save(struct command_env *c, struct str id, const struct blob *b, struct err *e);
int blob_create(struct edit *x, const struct object_change *q, struct err *e);
/* Moves it to its new group. The caller saves it. */
int blob_set_expendable(struct command_env *c, struct str id, struct blob *b, bool expendable,
                        struct err *e);
int blob_set_group(struct command_env *c, struct str id, struct blob *b, struct str group,
                   struct err *e);                              /* likewise */
struct str edit_group(const struct edit *x);                    /* of its account */
int blob_release(struct edit *x, struct str id, struct err *e); /* one link */
/* Deletes some parts of a blob that has no links. 1: there are more. */
int blob_expire(struct command_env *c, struct str id, struct err *e);

/* EBUSY if the node has the only good copy of a blob. */
int blobs_check_removal(struct command_env *c, const struct node *n, struct err *e);
int blobs_forget_node(struct command_env *c, struct str node, struct err *e); /* 1: there is more */

#endif
