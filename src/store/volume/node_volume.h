/* The node volumes of a volume with `scope=node` (model/volume/node_volume.h). One belongs to the
 * node that is its home, whatever its name says, and a node has at most one. */
#ifndef STORE_NODE_VOLUME_H
#define STORE_NODE_VOLUME_H

#include "model/image/image.h"
#include "model/volume/node_volume.h"
#include "store/commands.h"

DEFINE_LIST(node_volumes, struct volume);

/* Lists the node volumes of `v`, which has none without scope=node. */
int node_volumes_of(struct command_env *c, const struct volume *v, struct node_volumes *out,
                    struct err *e);

/* Checks the scope of a volume that is about to be created. */
int volume_scope_admit(const struct volume *v, struct err *e);

/* If `v` has scope=node, replaces it by its node volume on the node of `ct`, and points `m` at
 * that. ENOSPC: it would be created empty while its files may still come back from a backup. */
int node_volume_ensure(struct command_env *c, const struct container *ct, struct mount_point *m,
                       struct volume *v, struct err *e);

/* Points the mounts at the node volumes that `node` has already, which ties them to that node. */
int node_volumes_keep(struct command_env *c, struct mount_points *mounts, struct str node,
                      struct err *e);

/* ENOSPC: the volume `name` is a node volume, and `node` has its own, or awaits it from a backup.
 */
int node_volume_check_arrival(struct command_env *c, struct str name, struct str node,
                              struct err *e);

/* Fails with EINVAL if `v` has scope=node, for what needs one set of files. */
int volume_check_single(const struct volume *v, struct err *e);

#endif
