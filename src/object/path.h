/* Paths, conditions and metadata of objects: parsing and limits. Pure. */
#ifndef OBJECT_PATH_H
#define OBJECT_PATH_H

#include "model/object/object.h"

#define OBJECT_TOPS 5
extern const char *const object_tops[OBJECT_TOPS]; /* every account's directories, sorted */
bool object_is_top(struct str name);

struct object_path {
	struct str text; /* without repeated or trailing slashes */
	struct str login;
	struct strs names; /* below the account: "stor", "a", "b" */
};

/* EINVAL, ENAMETOOLONG. */
int object_path_parse(struct arena *a, struct str text, struct object_path *out, struct err *e);
bool object_path_in(const struct object_path *p, const char *top);
/* The path of the ancestor that has `depth` names. */
struct str object_path_head(const struct object_path *p, size_t depth);
struct str upload_path(struct arena *a, struct str login, struct str id);
struct object_name upload_target(const struct object *upload);

/* `list` is the value of an If-Match header. Quotes are optional. */
bool etag_matches(struct str list, struct str etag);
/* ESTALE. `current` is NULL if there is no entry. */
int object_conditions_check(const struct object_conditions *c, const struct object *current,
                            struct err *e);

size_t object_meta_bytes(const struct object_meta *m);
int object_meta_check(const struct object_meta *m, struct err *e);

/* A Range header. 1: one range, clamped to `size`; 0: send everything; -1: unsatisfiable. */
int object_range_parse(struct str header, int64_t size, int64_t *offset, int64_t *length);

#endif
