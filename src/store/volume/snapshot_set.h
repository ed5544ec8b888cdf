/* Which volumes get their snapshots at one instant. They share a home, whose api role takes them
 * (api/volume/packing.h). Lists live in state.a. */
#ifndef STORE_SNAPSHOT_SET_H
#define STORE_SNAPSHOT_SET_H

#include "model/image/image.h"
#include "model/volume/volume_snapshot.h"
#include "object/tree.h"

DEFINE_LIST(volume_set, struct volume);

/* Those of its project that have the same schedule, or none, as `v` has. It is among them. */
int volumes_scheduled_with(struct object_tree state, const struct volume *v, struct volume_set *out,
                           struct err *e);
/* Those for which the pending request of `plan` was made. */
int volumes_requested_with(struct object_tree state, const struct volume *v,
                           const struct snapshot_plan *plan, struct volume_set *out, struct err *e);

#endif
