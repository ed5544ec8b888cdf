/* Keeps up to date the copies that this node has as a standby (model/volume_standby.h), and those
 * of the workers whose deputy it is. */
#ifndef API_STANDBYS_H
#define API_STANDBYS_H

#include "api/api.h"
#include "model/migration.h"
#include "model/volume_standby.h"

void standbys_scan(struct api *api, struct view_txn *t);
/* For a scanner: whether this api role is updating that volume's copy. */
bool standby_is_updating(struct str account, struct str volume);

/* Zeroed if the caller's volume has none. Blocks. */
int api_standby_find(struct req *r, struct str volume, struct volume_standby *out, struct err *e);

/* Fills in what `triton volume list` shows of it, if it has one. */
int standby_summarize(struct view_txn *t, struct arena *a, struct volume_home *out, struct err *e);

#endif
