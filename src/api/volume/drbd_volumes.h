/* What the APIs show of volumes with two copies. */
#ifndef API_DRBD_VOLUMES_H
#define API_DRBD_VOLUMES_H

#include "model/volume/drbd_volume.h"
#include "store/view.h"

struct drbd_volume_summary {
	struct str home, standby; /* names of nodes */
	struct str copies; /* drbd_volume_state(), or "not used yet"; empty for other volumes */
	struct str error;
};
int drbd_volume_summarize(struct view_txn *t, struct arena *a, const struct volume *v,
                          struct drbd_volume_summary *out, struct err *e);

int drbd_volume_census_take(struct view_txn *t, struct drbd_volume_census *out, struct err *e);

#endif
