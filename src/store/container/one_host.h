/* What clients take for granted of one Docker host, as far as the choice of a node can give it. */
#ifndef STORE_CONTAINER_ONE_HOST_H
#define STORE_CONTAINER_ONE_HOST_H

#include "store/cmd.h"

/* Adds the nodes that lack an address on which `ct` publishes a port. An address that no node is
 * known to have rules out none, and is left to the start. */
int nodes_lacking_address(struct command_env *c, const struct container *ct, struct strs *out,
                          struct err *e);

/* Where the new volumes of `ct` belong if it has no project: with the account's other such volumes,
 * since a later container may mount several, and a socket or FIFO works only on its own node. Those
 * nodes that have room, the one with most of them first. */
int plain_volume_nodes(struct command_env *c, const struct container *ct, struct strs *out,
                       struct err *e);

#endif
