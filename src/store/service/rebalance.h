/* When services are spread (sched/rebalance.h), in the leader's transaction. */
#ifndef STORE_SERVICE_REBALANCE_H
#define STORE_SERVICE_REBALANCE_H

#include "store/service/task.h"

/* Call it after the planner. */
int service_rebalance(struct command_env *c, struct rollout *r, struct err *e);
/* A node has begun to take tasks: it has joined or returned, or its drain has ended. */
int rebalance_node_opened(struct command_env *c, struct err *e);
int rebalance_set(struct command_env *c, struct str value, struct err *e); /* "on" or "off" */

#endif
