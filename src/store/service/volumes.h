/* What a service's spec says about volumes that exist. Their options are compared here, when the
 * spec changes, and never when a task starts. */
#ifndef STORE_SERVICE_VOLUMES_H
#define STORE_SERVICE_VOLUMES_H

#include "model/service.h"
#include "store/commands.h"

struct spec_change {
	const struct service *service;
	struct mount_points before, after;
	const struct service_put *request; /* NULL: a rollback, which no volume may prevent */
	struct strs warnings;
};

/* Gives the volumes the schedules that the change states. A stack file states all of them; any
 * other update only those that it edits, so that `service scale` does not undo `volume set`.
 * EINVAL: it asks for an option that a volume cannot get. */
int service_volumes_apply(struct command_env *c, struct spec_change *change, struct err *e);

#endif
