/* The door's HAProxy process: its configuration, its start and its runtime API. */
#ifndef DOOR_HAPROXY_H
#define DOOR_HAPROXY_H

#include "door/sites.h"

#include <sys/types.h>

/* Starts it with all that `s` holds, so that its first connection is served, and connects `s` to
 * it. Blocks until it runs. Returns its pid, or -1. */
pid_t haproxy_start(struct sites *s, const struct door_plan *plan,
                    const int listeners[DOOR_LISTENERS], struct err *e);

/* From now on, it answers the HTTP-01 challenges of the plan's ACME account, and knows the APIs'
 * name. */
int haproxy_variables_set(struct arena *a, const struct door_plan *plan, struct err *e);

/* Sends a command to one of its sockets, "api" or "log". Returns a descriptor for the reply, or -1.
 */
int haproxy_command_begin(const char *socket_name, struct str command, struct err *e);

#endif
