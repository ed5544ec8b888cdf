/* Two directories of each account hold what the data center writes for it. Pure.
 *
 *     /LOGIN/stor/volume-snapshots/VOLUME/NAME        model/volume_snapshot.h
 *     /LOGIN/reports/logs/SERVICE.SERVICE_ID/...      api/service/kept_logs.h */
#ifndef OBJECT_RESERVED_H
#define OBJECT_RESERVED_H

#include "object/path.h"

#define SNAPSHOTS_BUCKET "volume-snapshots"

/* Is the path that directory, or below it? If so, `owner` is the name of the volume, or the id of
 * the service; it is empty for the directory itself. */
bool path_is_of_snapshots(const struct object_path *p, struct str *owner);
bool path_is_of_logs(const struct object_path *p, struct str *owner);

/* Only the snapshot commands replace or delete a snapshot: EPERM if a client of Manta or S3 is
 * about to do that to `existing`, the entry at the path, which may be NULL. */
int snapshot_check_untouched(const struct object_path *p, const struct object *existing,
                             const struct object_change *change, struct err *e);

#endif
