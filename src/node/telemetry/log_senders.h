/* The sender of a log driver (node/telemetry/logs.c) is confined, and keeps the rules for outgoing
 * requests that it was forked with. So it is replaced when they change. */
#ifndef NODE_TELEMETRY_LOG_SENDERS_H
#define NODE_TELEMETRY_LOG_SENDERS_H

#include "node/node.h"

/* `pid` is a child that has not been reaped. On failure it is killed. */
int log_senders_add(const struct local *l, pid_t pid, bool private_ok, struct err *e);
/* Replaces those whose rules are outdated, and forgets those that have ended. */
void log_senders_sweep(struct node_role *n);

#endif
