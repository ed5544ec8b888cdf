/* The addresses and ports of a service in the leader's transaction
 * (model/service/service_endpoint.h). Private to store/. */
#ifndef STORE_SERVICE_ENDPOINT_H
#define STORE_SERVICE_ENDPOINT_H

#include "model/service/service_endpoint.h"
#include "sched/rollout.h"
#include "store/cmd.h"

/* Takes what the spec asks for and gives back the rest. EBUSY, ENOSPC and EINVAL say what cannot be
 * had. */
int service_endpoint_claim(struct command_env *c, const struct service *s, struct err *e);

/* After a plan: the tasks in rotation, and the node that answers for the pool address. If the
 * planner has rolled back to ports that were taken meanwhile, the service keeps those it has. */
int service_endpoint_follow(struct command_env *c, const struct rollout *r, struct err *e);

/* Whenever a task is saved: it has a backend exactly while it is in rotation. */
int service_backend_save(struct command_env *c, const struct task *t, struct err *e);

/* store/service/ports.c. `was` is what the service holds; `now` gets what it holds afterwards. */
int service_ports_claim(struct command_env *c, const struct service *s,
                        const struct pairs *container_labels, const struct service_endpoint *was,
                        struct service_endpoint *now, struct err *e);
int service_ports_release(struct command_env *c, const struct service_endpoint *was, struct err *e);
/* The nodes on which another service has a task, and so uses a port that both have in host mode. */
int service_ports_taken_on(struct command_env *c, struct str account, struct str service,
                           struct strs *nodes, struct err *e);

struct str service_holder(struct arena *a, const struct service_endpoint *s);

/* Gives an endpoint from before 0.5.0 the id of its service, by which nodes find its tasks. */
int service_endpoint_link(struct command_env *c, const struct service *s, struct err *e);

#endif
