/* What lifecycle rules mean. The API searches its replica with these, and the leader checks each
 * find again. Days count from an event to the next midnight in UTC, as in S3. */
#ifndef OBJECT_LIFECYCLE_H
#define OBJECT_LIFECYCLE_H

#include "model/container/lifecycle.h"
#include "object/keys.h"

struct expiry {
	int64_t ns; /* 0: never */
	struct str rule;
};

/* The earliest rule for the current object of `key`, and for an upload to it. */
struct expiry lifecycle_of_object(const struct lifecycle *l, struct str key,
                                  const struct object *obj);
struct expiry lifecycle_of_upload(const struct lifecycle *l, struct str key,
                                  const struct object *upload);

/* Is this version of `key` due? A current object is then deleted as by a client, which may leave it
 * as a noncurrent one. Any other is destroyed, so one that is locked is not due. 1, 0, -1. */
int lifecycle_is_due(struct object_tree t, const struct flat_map *history,
                     const struct lifecycle *l, struct str key, const struct object *version,
                     bool latest, int64_t now_ns, struct err *e);

/* What all keys begin with that an enabled rule may expire. False if there is no such rule. */
bool lifecycle_prefix(const struct lifecycle *l, struct str *out);

#endif
