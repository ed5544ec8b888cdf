/* Where a Compose project keeps its data. Compose creates services one by one, and a later one may
 * mount the volumes of several earlier ones, so a project's volumes belong on one node. */
#ifndef STORE_PROJECT_H
#define STORE_PROJECT_H

#include "model/container.h"
#include "store/commands.h"

#define LABEL_COMPOSE_PROJECT "com.docker.compose.project"

/* Adds the nodes that hold volumes of the container's project. None for a container that mounts no
 * volume or belongs to no project. */
int project_volume_nodes(struct command_env *c, const struct container *ct, struct strs *nodes,
                         struct err *e);

#endif
