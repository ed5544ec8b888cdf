/* Published ports, of containers (alloc.c) and of services. */
#ifndef STORE_PORTS_H
#define STORE_PORTS_H

#include "model/container/container.h"
#include "store/commands.h"

/* EBUSY unless a new container of c->account could publish it. Also for a trial. */
int port_check_free(struct command_env *c, const struct published_port *p, struct err *e);

/* EBUSY if triton itself listens there on any node. */
int port_check_listeners(struct command_env *c, struct str proto, int64_t port, struct err *e);
/* The same for a tenant, who cannot have the port of SSH either. A published port gets the
 * connections of a program whenever that is down. */
int port_check_tenant(struct command_env *c, struct str login, struct str proto, int64_t port,
                      struct err *e);

/* Of a range that triton chooses from. Once three quarters are taken, an account may publish only
 * an eighth as many ports as are left, or 16. */
struct port_share {
	int first, last;
	size_t most; /* SIZE_MAX while there is plenty */
};
/* Lowers `most` to what holds when `wanted` more ports of that protocol are taken. */
int port_share_lower(struct command_env *c, struct port_share *share, struct str proto,
                     size_t wanted, struct err *e);
int port_share_check(const struct port_share *share, struct str account, size_t published,
                     struct err *e); /* EBUSY */

#endif
