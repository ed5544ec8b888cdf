/* S3's keys and versions (docs/data/s3.md). A bucket is the directory /LOGIN/stor/BUCKET, and
 * holds:
 *
 * - In the tree, the current object of each key that is a path, which is all that Manta sees. If
 *   an object and a directory have the same name, the later is its twin (tree.h).
 * - In FLAT_CURRENT, that of any other key: "a//b", "./a", a long name, "a/" unless it is a folder.
 * - In FLAT_HISTORY, the noncurrent versions and delete markers of each key, newest first.
 *
 * So a listing of current keys never steps over versions. A key without a current object has a
 * delete marker as its newest version, or no version. A folder is a directory that stands for the
 * key "NAME/". */
#ifndef OBJECT_KEYS_H
#define OBJECT_KEYS_H

#include "object/flat.h"

#define VERSION_NULL   "null"
#define VERSION_DIGITS 32
#define FOLDER_MARK    "m-s3-folder" /* metadata of a directory that was put as "KEY/" */

/* Splits a flat path. ENAMETOOLONG, EINVAL. */
int key_path_split(struct arena *a, struct str path, struct object_path *bucket, struct str *key,
                   struct err *e);
/* Parses a path, or of a flat path the bucket's. */
int object_name_parse(struct arena *a, struct object_name name, struct object_path *out,
                      struct err *e);
/* Does the tree have a name for this flat path, apart from a slash at its end? */
bool key_path_is_ordinary(struct str path);
bool key_is_folder_name(struct str key);
bool object_is_folder(const struct object *dir);
struct pairs folder_headers(struct arena *a, const struct object *dir); /* without the mark */

/* As object_walk(), for any name. With `directory`, "a/" leads to the directory even if that is no
 * folder. A flat path whose bucket is missing ends short of it. */
int object_locate(struct object_tree t, struct object_name name, bool directory,
                  struct object_walk *w, struct err *e);
/* The same for an entry that exists, which may be a delete marker if a version is named. ENOENT. */
struct object *object_lookup(struct object_tree t, struct object_name name, struct object_walk *w,
                             struct err *e);
/* Turns a walk to a key into one to its place in FLAT_CURRENT. */
int object_walk_flat(struct object_tree t, struct object_walk *w, struct err *e);

struct flat_map walk_map(const struct object_walk *w, enum flat_kind kind);
/* The flat path of the key at which a walk in a bucket ends. */
struct object_name walk_name(struct arena *a, const struct object_walk *w);

/* --- versions --- */

bool version_is_null(const struct object *obj);
struct str version_name(const struct object *obj); /* for clients: its id, or "null" */
bool version_name_is_valid(struct str name);
/* An id that sorts before `newest`, which may be empty. `random` has 16 hex digits or more. */
struct str version_id_new(struct arena *a, struct str newest, int64_t now_ns, struct str random);

/* The newest version in the history of a key that is older than `after`, which may be empty.
 * 1, 0, -1. */
int history_next(struct object_tree t, const struct flat_map *m, struct str key, struct str after,
                 struct object *out, struct err *e);
/* The id of the null version in that history; empty if it has none. */
int history_null_id(struct object_tree t, const struct flat_map *m, struct str key, struct str *out,
                    struct err *e);

#endif
