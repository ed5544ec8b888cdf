/* The first process of a door's container. It starts HAProxy with the node's first plan, applies
 * the later ones, and orders certificates. It serves on while the node role is away, and exits
 * with HAProxy. With the argument "ready" it is the container's health check. */
#ifndef DOOR_AGENT_H
#define DOOR_AGENT_H

#include "door/sites.h"

#include <sys/types.h>

int door_agent_main(int argc, char **argv);

/* Forks the process that keeps the access log, and answers one call at a time. Returns it, or -1.
 */
pid_t access_log_start(struct err *e);

/* Accepts one request of HAProxy's. Returns whether a site has become active. */
bool door_request_serve(int listener, struct sites *s, int64_t now_ms);

#endif
