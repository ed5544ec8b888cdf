/* What becomes of tasks when their volume changes its home or is lost. Private to store/. */
#ifndef STORE_SERVICE_TASK_VOLUMES_H
#define STORE_SERVICE_TASK_VOLUMES_H

#include "store/cmd.h"

/* Returns whether the container is a task that must not follow `volume` to another node, because
 * its service keeps the volume's users on different nodes. It has the volume served instead. */
bool task_stays_behind(struct command_env *c, const struct container *ct, struct str volume);

/* Gives up the tasks that use a volume whose files are gone, so that they are replaced. */
int tasks_forget_volume(struct command_env *c, struct str account, struct str volume,
                        struct err *e);

#endif
