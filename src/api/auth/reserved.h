/* Snapshots and kept logs are objects, but a user's rules for objects are not enough for them
 * (object/reserved.h). They also need the right to the volume or service behind the object. */
#ifndef API_AUTH_RESERVED_H
#define API_AUTH_RESERVED_H

#include "api/auth/access.h"
#include "object/path.h"

/* `q` has the action that a user with `roles` asks for at `path`, whose entry is `existing` or
 * NULL. `r` is any request of the account. Passes all other paths. EPERM. */
int reserved_authorize(struct req *r, struct view_txn *t, const struct policy_roles *roles,
                       struct policy_request q, const struct object_path *path,
                       const struct object *existing, struct err *e);

#endif
