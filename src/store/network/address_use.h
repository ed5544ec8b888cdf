/* The holders of pool addresses, and their history (model/network/address_use.h). */
#ifndef STORE_ADDRESS_USE_H
#define STORE_ADDRESS_USE_H

#include "model/network/address_use.h"
#include "model/network/pool.h"
#include "object/tree.h"
#include "store/commands.h"

/* The present use of an IPv4 address of the pool. Returns 1, 0 if it is free, or -1. */
int address_use_now(struct object_tree state, const struct pool *p, struct str ip,
                    struct address_use *out, struct err *e);

/* Names may still lead to an address that another account has given back within the last hour. */
bool address_rests(struct command_env *c, struct str ip, struct str account);
/* For an account that names the address. EBUSY while it rests, but not for operators. */
int address_rest_check(struct command_env *c, struct str ip, struct str account, struct err *e);

/* Every change of a holder passes here. `holder` is a container's id or a service_holder(); an
 * empty one frees the address. */
int address_holder_set(struct command_env *c, const struct pool *p, struct str ip,
                       struct str holder, struct err *e);

#endif
