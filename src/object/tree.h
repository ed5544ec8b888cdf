/* Looking up paths, and the checks before a write. The leader runs them in its write transaction.
 * The API runs them on its replica, to reject a request before the body is sent. */
#ifndef OBJECT_TREE_H
#define OBJECT_TREE_H

#include "object/path.h"

#define DIRECTORY_ROOT  "root"
#define DIRECTORY_ENDED "ended" /* has no path; holds the uploads that have ended */
#define BUCKET_DEPTH    2       /* of /LOGIN/stor/BUCKET */

/* No name or key has a NUL or the byte 0xff. */
#define KEY_JUST_AFTER STR("\x01")
#define KEY_AFTER_ALL  STR("\xff")

struct object_tree {
	/* As view_get() and txn_get(). */
	int (*get)(void *txn, struct arena *a, struct str key, const struct field *f, void *out,
	           struct err *e);
	/* The first record with `prefix` at or after `from`, borrowed. 1, 0, -1. */
	int (*first)(void *txn, struct str prefix, struct str from, struct pair *out,
	             struct err *e);
	void *txn;
	struct arena *a;
	struct strs silent; /* as in struct view_txn */
};

enum object_place { PLACE_TREE, PLACE_FLAT, PLACE_HISTORY }; /* keys.h */

/* The entries along a path. chain[0] is the root, and chain[i] has the name path.names.v[i - 1].
 *
 * S3 lets an object and a directory have one name. The later of the two is the twin: it is stored
 * as "NAME/", is neither counted nor listed in its directory, and takes the name when the other
 * goes. */
struct object_walk {
	struct object_path path;
	struct object *chain; /* has room for all names */
	struct str *keys;     /* in the state, of each in the chain and of the first missing one */
	size_t depth;         /* of the last one that exists */
	bool flat;            /* by S3's rules */
	struct str key;       /* the rest of the path, if it leads below a bucket */
	enum object_place place; /* outside the tree, the last name is the whole key */
};

/* The account that has the path, or whose default snapshot it is or is being uploaded for. */
struct str object_walk_account(struct arena *a, const struct object_walk *w);
struct str object_path_account(const struct object_path *p); /* the same without uploads */

struct str object_key(struct arena *a, struct str login, struct str directory, struct str name);
struct str key_join(struct arena *a, struct str left, struct str right);
struct str blob_key(struct arena *a, struct str id);
struct str garbage_key(struct arena *a, struct str holder, struct str id);

/* Goes as far as entries exist. */
int object_walk(struct object_tree t, struct str path, struct object_walk *w, struct err *e);
/* The same by S3's rules: an entry of the wrong kind is passed by, for its twin. */
enum object_want { WANT_ANY, WANT_OBJECT, WANT_DIRECTORY };
int object_walk_for(struct object_tree t, struct str path, enum object_want want,
                    struct object_walk *w, struct err *e);
bool object_walk_is_twin(const struct object_walk *w, size_t depth);
bool object_walk_is_bucket(const struct object_walk *w);        /* it ends at one */
struct object *object_walk_bucket(const struct object_walk *w); /* it leads below this; or NULL */
bool object_walk_is_versioned(const struct object_walk *w);     /* also if suspended */
struct object *object_walk_end(const struct object_walk *w);    /* NULL if it stopped short */
/* Both in one. ENOENT. */
struct object *object_find(struct object_tree t, struct str path, struct object_walk *w,
                           struct err *e);
/* The open upload that the path names or lies in. EBUSY if it has ended, ENOENT. */
struct object *object_walk_upload(struct object_tree t, const struct object_walk *w, struct err *e);

/* The first entry under `prefix` whose name is `from` or later. 1, 0, -1. */
int entry_first(struct object_tree t, struct str prefix, struct str from, struct object *out,
                struct err *e);

/* May `c->object` be written at the end of the walk? */
int object_put_check(struct object_tree t, const struct object_walk *w,
                     const struct object_change *c, struct err *e);

/* EDQUOT unless the account may have so many more objects and bytes. */
int object_quota_check(struct object_tree t, struct str login, int64_t objects, int64_t bytes,
                       struct err *e);

#endif
