/* Published ports, for readers of the state who ask in a trial (store/trial.h). See alloc.c. */
#ifndef STORE_PORTS_H
#define STORE_PORTS_H

#include "model/container/container.h"
#include "store/commands.h"

/* EBUSY unless a new container of c->account could publish it. */
int port_check_free(struct command_env *c, const struct published_port *p, struct err *e);

#endif
