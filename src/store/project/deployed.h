/* Compose does not see the services that `triton deploy` has made of its project. It would start
 * each one again, and two databases would then write to one volume. */
#ifndef STORE_DEPLOYED_H
#define STORE_DEPLOYED_H

#include "store/cmd.h"

/* EBUSY if the new container is Compose's copy of such a service. */
int deployed_refuse_copy(struct command_env *c, const struct container *ct, struct err *e);

#endif
