/* Volumes with `scope=node`. Such a volume has no home and no files. A container that mounts it
 * gets the volume's *node volume*: an ordinary volume whose home is the container's node, and which
 * is created on first use. So snapshots, quotas, moves and backups need no case for them. */
#ifndef MODEL_NODE_VOLUME_H
#define MODEL_NODE_VOLUME_H

#include "model/container/container.h"

/* The option of a node volume that names the volume it belongs to. Clients cannot set it. */
#define OPTION_NODE_VOLUME_OF "of"

bool volume_has_node_scope(const struct pairs *options);
bool volume_is_node_volume(const struct pairs *options);

/* Checks the option `scope`, and what is combined with it. EINVAL. */
int volume_scope_check(const struct pairs *options, struct err *e);

/* Returns the name by which the container's owner asked for the volume of a mount. */
struct str mount_volume_name(const struct mount_point *m);

#endif
