/* Looking up paths, and the checks before a write. The leader runs them in its write transaction.
 * The API runs them on its replica, to reject a request before the body is sent. */
#ifndef OBJECT_TREE_H
#define OBJECT_TREE_H

#include "object/path.h"

#define DIRECTORY_ROOT  "root"
#define DIRECTORY_ENDED "ended" /* has no path; holds the uploads that have ended */

struct object_tree {
	/* As view_get() and txn_get(). */
	int (*get)(void *txn, struct arena *a, struct str key, const struct field *f, void *out,
	           struct err *e);
	void *txn;
	struct arena *a;
};

/* The entries along a path. chain[0] is the root, and chain[i] has the name path.names.v[i - 1]. */
struct object_walk {
	struct object_path path;
	struct object *chain; /* has room for all names */
	size_t depth;         /* of the last one that exists */
};

struct str object_key(struct arena *a, struct str login, struct str directory, struct str name);
struct str blob_key(struct arena *a, struct str id);
struct str garbage_key(struct arena *a, struct str holder, struct str id);

/* Goes as far as entries exist. */
int object_walk(struct object_tree t, struct str path, struct object_walk *w, struct err *e);
struct object *object_walk_end(const struct object_walk *w); /* NULL if it stopped short */
/* Both in one. ENOENT. */
struct object *object_find(struct object_tree t, struct str path, struct object_walk *w,
                           struct err *e);
/* The open upload that the path names or lies in. EBUSY if it has ended, ENOENT. */
struct object *object_walk_upload(struct object_tree t, const struct object_walk *w, struct err *e);

/* May `c->object` be written at the end of the walk? */
int object_put_check(struct object_tree t, const struct object_walk *w,
                     const struct object_change *c, struct err *e);

/* EDQUOT unless the account may have so many more objects and bytes. */
int object_quota_check(struct object_tree t, struct str login, int64_t objects, int64_t bytes,
                       struct err *e);

#endif
