/* Sharing a machine with Docker Engine. It sets the policy of iptables' FORWARD chain to DROP, and
 * an accept in our own table cannot undo that. So a chain of ours, called last in FORWARD, accepts
 * the uplinks' packets. In DOCKER-USER it would also override the operator's rules.
 *
 * This runs the machine's iptables, as Docker does, and so has the same backend. It blocks, and is
 * for a process with one thread. Whether it has worked is for check/host_firewall.h to find. */
#ifndef OVERLAY_DOCKER_ENGINE_H
#define OVERLAY_DOCKER_ENGINE_H

#include "os/net/host_filter.h"

/* If this is false, the two functions below have nothing to do. Pure. */
bool docker_engine_may_filter(const struct host_filters *f);

/* Adds the instance's chain if it is missing, or removes it if it is no longer wanted. */
void docker_engine_admit(const char *instance);
void docker_engine_withdraw(const char *instance);

bool docker_engine_is_bridge(const char *link); /* by its name. Pure. */

/* Whatever iptables admits, the node's tables keep containers from the ports that Docker has not
 * published. For that they must know its bridges, which this looks for. It runs no program. */
struct overlay;
int docker_engine_close_bridges(struct overlay *o, struct err *e);
int docker_engine_queue_bridges(struct overlay *o, struct err *e); /* into the table in use */

#endif
