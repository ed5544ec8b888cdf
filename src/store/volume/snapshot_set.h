/* Which volumes get their snapshots at one instant. One api role takes them all
 * (api/volume/packing.h). Lists live in state.a. */
#ifndef STORE_SNAPSHOT_SET_H
#define STORE_SNAPSHOT_SET_H

#include "model/image/image.h"
#include "model/volume/volume_snapshot.h"
#include "object/tree.h"

DEFINE_LIST(volume_set, struct volume);

/* Those of its project that have the same home and the same schedule, or none, as `v` has. It is
 * among them. */
int volumes_scheduled_with(struct object_tree state, const struct volume *v, struct volume_set *out,
                           struct err *e);
/* The node that takes its next one: its home, unless a request has named another that is up. */
struct str snapshot_taker(struct object_tree state, const struct volume *v,
                          const struct snapshot_plan *plan);
/* Those for which the pending request of `plan` was made. */
int volumes_requested_with(struct object_tree state, const struct volume *v,
                           const struct snapshot_plan *plan, struct volume_set *out, struct err *e);

/* Whether a snapshot can be taken now. `is_lost` is said of its node. */
int volume_check_copyable(const struct volume *v, bool is_lost, struct err *e);

#endif
