/* Address pools in the leader's transaction: the operator's commands (cmd/pool.c) and the own
 * addresses of containers (own_address.c). Private to store/. */
#ifndef STORE_POOL_H
#define STORE_POOL_H

#include "model/network/pool.h"
#include "store/cmd.h"

int pools_load(struct command_env *c, struct pools *out, struct err *e);
int pool_load(struct command_env *c, struct str name, struct pool *out, struct err *e); /* ENOENT */
bool pool_reaches(struct command_env *c, const struct pool *p, struct str node);
int pools_forget_node(struct command_env *c, struct str node, struct err *e);
/* Its id takes the place of its login, so that a pool that was reserved for it goes to nobody. */
int pools_forget_account(struct command_env *c, const struct account *gone, struct err *e);

/* `holder` gets the IPv4 address that it has given back, if that is free, or else the next. ENOSPC.
 */
int pool_address_take(struct command_env *c, const struct pool *p, struct str account,
                      struct str holder, struct str *ip, struct err *e);
int pool_address_give_back(struct command_env *c, const struct pool *p, struct str ip,
                           struct str identity, struct err *e);

/* The container that holds an IPv4 address of the pool. 1, 0 if there is none, or -1. If a
 * service holds it: 1, and `out` stays as it is. */
int own_address_holder(struct command_env *c, const struct pool *p, struct str ip,
                       struct container *out, struct err *e);
/* At create, after its networks: decides whether it gets an address, which, and the ports there. */
int own_address_assign(struct command_env *c, struct container *ct, struct err *e);
/* Before a start: takes the address over from a stopped container of the same account, or replaces
 * one that turned out to be another machine's. EBUSY if it is in use. */
int own_address_start(struct command_env *c, struct container *ct, struct err *e);
int own_address_release(struct command_env *c, const struct container *ct, struct err *e);

#endif
