/* The part of failover that runs in commands. Private to store/. */
#ifndef STORE_FAILOVER_H
#define STORE_FAILOVER_H

#include "model/node/failover.h"
#include "store/cmd.h"

/* Checks the on-partition label of a new container. */
int failover_check_label(const struct container *ct, struct err *e);

/* Fails with EPERM unless the container may be started afresh on another node. */
int failover_check_reach(struct command_env *c, const struct container *ct, bool lease_over,
                         struct err *e);

/* Reschedules a container of a lost node and saves it. `lease_over`: the node's lease has surely
 * expired; EAGAIN if the container has to wait for that. When it has nowhere to go, the first call
 * succeeds and only records the cause as its error; later calls fail with that cause. */
int failover_replace(struct command_env *c, const struct container *ct, bool lease_over,
                     struct err *e);

/* The same at an operator's request, for one that is no task. After a failure, the caller undoes
 * what was written. */
int failover_reschedule(struct command_env *c, const struct container *ct, struct err *e);

/* Whether it has a static address that its instance on a lost node may go on using. */
bool failover_address_is_stuck(const struct container *ct, const struct cluster *dc);
/* Records the end of that instance, and gives `ct` other addresses if it may in fact run on. */
int failover_abandon(struct command_env *c, struct container *ct, const struct cluster *dc,
                     struct err *e);

/* Takes from `ct` the automatic addresses that its instance on ct->node may still be using. They
 * stay allocated until stale_addresses_release(), when that instance is known to be gone. */
int stale_addresses_retain(struct command_env *c, struct container *ct, struct err *e);
int stale_addresses_release(struct command_env *c, struct str node, struct str id, struct err *e);

/* Drops the stale addresses and image holdings of a node that is being removed. Returns 1 when
 * more are left for another command. */
int failover_forget_node(struct command_env *c, struct str node, struct err *e);

#endif
