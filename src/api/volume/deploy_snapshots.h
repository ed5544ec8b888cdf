/* Deletes the snapshots that `triton deploy` has taken when they are old (model/project/deploy.h).
 * The client cannot do that: it may never run again, and a deploy key may not delete data. */
#ifndef API_TRANSFER_DEPLOY_SNAPSHOTS_H
#define API_TRANSFER_DEPLOY_SNAPSHOTS_H

#include "api/background.h"
#include "model/volume/volume_snapshot.h"

bool deploy_snapshot_has_expired(const struct volume_snapshot *s, int64_t now_ns);

background_scan_fn deploy_snapshots_scan;

#endif
