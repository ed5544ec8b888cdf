/* Keeps the door's records of a container (struct door_backend, model/door/door.h) in step with it.
 */
#ifndef STORE_SERVICE_BACKEND_H
#define STORE_SERVICE_BACKEND_H

#include "model/door/door.h"
#include "store/commands.h"

int door_backend_save(struct command_env *c, const struct container *ct, struct err *e);
int door_backend_forget(struct command_env *c, const struct container *ct, struct err *e);

/* Tells the doors to close the container's streams; with `once` only if it has not since the
 * container left the rotation. Returns whether it has a route, or -1. */
int door_streams_close(struct command_env *c, struct str container, bool once, struct err *e);

/* Gives each version of a service that is meant to run backends without a container, under
 * backend/<service>/<template>. They are never ready, and keep the names while no task has them. */
struct rollout;
int door_service_follow(struct command_env *c, const struct rollout *r, struct err *e);

/* EINVAL if a service or a running container of the caller has its certificate or its users in this
 * secret. */
int door_secret_check_unused(struct command_env *c, struct str name, struct err *e);

/* Tells the nodes that the routes of any account may have changed. */
int door_touch(struct command_env *c, struct err *e);

/* EBUSY if the door listens on this port of every node, or would serve other accounts there. */
int door_port_check(struct command_env *c, struct str proto, int64_t port, struct err *e);

#endif
