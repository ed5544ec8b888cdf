/* An account's objects as rules see them: a path and role tags. Both APIs use CloudAPI's
 * collections ("machines", "images"...). An empty `ref` means the collection itself, and an empty
 * collection the account. Nothing blocks. */
#ifndef API_AUTH_RESOURCE_H
#define API_AUTH_RESOURCE_H

#include "api/auth/access.h"

struct resource {
	struct str id;      /* empty if it cannot have role tags of its own */
	struct str project; /* to which it belongs, if any */
	struct strs own_tags;
	struct strs collection_tags; /* if they count for it */
	struct policy_resource policy;
};

/* `ref` is whatever names the object in a request. ENOENT; EINVAL if it is ambiguous. */
int resource_find(struct req *r, struct view_txn *t, struct str collection, struct str ref,
                  struct resource *out, struct err *e);

/* api_authorize() for such an object; `action` may be EACH(...). For the rest of the request, a
 * container's `ref` means the container that was checked. Also fails as resource_find(). */
int resource_authorize(struct req *r, const char *action, struct str collection, struct str ref,
                       struct err *e);
bool resource_allows(struct req *r, const char *action, const char *collection, struct str ref);

/* The same for the route's action and the object that a variable of its path names. */
int route_authorize(struct req *r, const char *action, struct str collection, struct pair *variable,
                    struct err *e);

/* Lets a build fail before its first step, if its network is "container:REF" and the gate would
 * refuse that. */
int mode_authorize(struct req *r, struct str mode, struct err *e);

#endif
