/* Takes and deletes default snapshots (model/volume/volume_default.h). All but the scanners block.
 */
#ifndef API_DEFAULT_SNAPSHOTS_H
#define API_DEFAULT_SNAPSHOTS_H

#include "api/background.h"
#include "model/volume/volume_default.h"

/* Starts the turns that are due on this node. */
background_scan_fn default_snapshots_scan;

struct default_taking {
	struct volume volume;
	struct snapshot_plan before, report;
	/* A restore or the removal of a snapshot has come between, so there is nothing to report,
	 * and the turn is still due. */
	bool was_overtaken;
};
DEFINE_LIST(default_takings, struct default_taking);

/* volume_snapshot_driver.c: one turn for all of them, as their account. */
void default_snapshots_take(struct req *r, const struct default_takings *all);
/* Stores an export. `out` gets only the volume and the path, which the caller removes. */
int volume_export_take(struct req *r, const struct volume *v, struct volume_snapshot *out,
                       struct err *e);

/* --- default_retention.c --- */

/* On one manager, starts a sweep for those that must go although no new one was taken. */
background_scan_fn default_retention_scan;
int default_snapshots_sweep(struct api *api, struct err *e);

/* Deletes those of one volume that are no longer kept. */
int default_snapshots_prune(struct api *api, struct str account, struct str volume, struct err *e);

/* default_room.c: ENOSPC if so many more bytes would exceed their share of a single server's disk.
 */
int default_snapshots_admit(struct api *api, struct str account, int64_t bytes, struct err *e);
/* The bytes that the account may add although the disks are short, since it then still holds less
 * than the average there. Not positive if there are none, or if no disk is short. */
int64_t default_snapshots_fair_share(struct api *api, struct str account);

#endif
