/* Grants: what an operator allows an ordinary account beyond the default. The only one is
 * net-admin: NET_ADMIN, /dev/net/tun and more sysctls, all in the container's own namespaces. */
#ifndef MODEL_GRANT_H
#define MODEL_GRANT_H

#include "model/account.h"

#define GRANT_NET_ADMIN "net-admin"
#define TUN_DEVICE      "/dev/net/tun"

struct grant_change {
	struct str login, grant;
	bool allow;
	struct strs running; /* in the result of a deny: the containers that still have it */
};
extern const struct field grant_change_fields[];

/* EPERM unless the account has the grant. The message begins with `what` and names the remedy. */
int net_admin_need(const struct account *account, const char *what, struct err *e);

#endif
