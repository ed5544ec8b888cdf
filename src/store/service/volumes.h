/* The volumes of services and of their tasks, in the leader's transaction. Private to store/. */
#ifndef STORE_SERVICE_VOLUMES_H
#define STORE_SERVICE_VOLUMES_H

#include "model/service/service.h"
#include "store/cmd.h"

/* --- volumes.c --- */

struct spec_change {
	const struct service *service;
	struct mount_points before, after;
	const struct service_put *request; /* NULL: a rollback, which no volume may prevent */
	struct str undone_author; /* of a rollback: schedules_author of the spec that goes */
	struct strs warnings;
};

/* Gives the volumes the schedules that the change states. A stack file states all of them; any
 * other update only those that it edits, so that `service scale` does not undo `volume set`.
 * EINVAL: it asks for an option that a volume cannot get. */
int service_volumes_apply(struct command_env *c, struct spec_change *change, struct err *e);

/* Who is the author of the schedules, when the caller replaces the mounts `before` of `spec`? */
struct str schedules_author(struct command_env *c, const struct service_spec *spec,
                            const struct mount_points *before, const struct mount_points *after);

/* --- task_volumes.c --- */

/* Returns whether the container is a task that must not follow `volume` to another node, because
 * its service keeps the volume's users on different nodes. It has the volume served instead. */
bool task_stays_behind(struct command_env *c, const struct container *ct, struct str volume);

/* Gives up the tasks that use a volume whose files are gone, so that they are replaced. */
int tasks_forget_volume(struct command_env *c, struct str account, struct str volume,
                        struct err *e);

#endif
