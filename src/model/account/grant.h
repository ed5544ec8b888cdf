/* Grants: what an operator allows an ordinary account beyond the default, all of it inside the
 * container's own namespaces. net-admin gives NET_ADMIN, /dev/net/tun and more sysctls. nesting
 * gives that and what a container runtime needs (runtime/nesting.h). overcommit is about sizes
 * instead: see model/container/sizing.h. unfiltered lifts what model/account/tenancy.h closes, and
 * makes localhost the node's own loopback in pulls and pushes. */
#ifndef MODEL_GRANT_H
#define MODEL_GRANT_H

#include "model/account/account.h"
#include "model/container/container.h"

#define GRANT_NET_ADMIN  "net-admin"
#define GRANT_NESTING    "nesting"
#define GRANT_OVERCOMMIT "overcommit"
#define GRANT_UNFILTERED "unfiltered"
#define TUN_DEVICE       "/dev/net/tun"
#define FUSE_DEVICE      "/dev/fuse"

struct grant_change {
	struct str login, grant;
	bool allow;
	struct strs running; /* in the result of a deny: the containers that were using it */
};
extern const struct field grant_change_fields[];

/* The grant that the container relies on, or NULL. */
const char *grant_of(const struct container *c);

/* EPERM unless the account has the grant. The message begins with `what` and names the remedy. */
int grant_need(const struct account *account, const char *grant, const char *what, struct err *e);

/* Says that an option of the container gives it nothing, and how to change that. Else empty. */
struct str grant_withheld(struct arena *a, const struct container *c, struct str login);

#endif
