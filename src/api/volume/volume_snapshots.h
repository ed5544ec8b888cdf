/* The caller's snapshots of volumes (model/volume/volume_snapshot.h). Everything blocks. */
#ifndef API_VOLUME_SNAPSHOTS_H
#define API_VOLUME_SNAPSHOTS_H

#include "api/object/objects.h"
#include "model/volume/volume_snapshot.h"
#include "object/reserved.h"

struct str volume_snapshot_path(struct req *r, struct str volume, struct str name);
/* Oldest first for each volume; without `volume`, of all. The volume may be gone. */
int api_volume_snapshots(struct req *r, struct str volume, struct volume_snapshots *out,
                         struct err *e);
/* VOLUME@NAME or VOLUME@latest. ENOENT, EINVAL. */
int api_volume_snapshot_find(struct req *r, struct str ref, struct volume_snapshot *out,
                             struct err *e);
/* Comes before a snapshot is removed or replaced: a restored volume that needs it gets a copy. */
int api_volume_snapshot_release(struct req *r, const struct volume_snapshot *s, struct err *e);
int api_volume_snapshot_remove(struct req *r, const struct volume_snapshot *s, struct err *e);
/* After a failed audit on the node: marks those of all accounts that may be wrong as suspect. It
 * logs its failures, and the node's next snapshot or backup repeats it. */
void api_snapshots_distrust(struct req *r, struct str node);
/* Records the request for q.volume and q.with; their node does the work. q.name may be empty. */
int api_volume_snapshot(struct req *r, struct snapshot_plan q, struct snapshot_plan *out,
                        struct err *e);
int api_snapshot_plan(struct req *r, struct str volume, struct snapshot_plan *out, struct err *e);
struct str volume_snapshot_timestamp(struct arena *a, int64_t ns); /* 20261227-120000.123 */

/* Replies with `path` of a snapshot, under its last name (volume_snapshot_tar.c). If `ref` is only
 * a volume's name, that is its present state. */
int api_volume_snapshot_tar(struct req *r, struct str ref, struct str path, struct err *e);
/* Whether it has this clean, absolute path: 1, 0, -1. */
int api_volume_snapshot_has(struct req *r, const struct volume_snapshot *s, struct str path,
                            struct err *e);

/* Creates a volume that has the option `from` (volume_restore.c). */
int api_volume_restore(struct req *r, struct volume *in, struct volume *out, struct err *e);

/* Starts the snapshots that are due on this node (volume_snapshot_driver.c). */
void volume_snapshots_scan(struct api *api, struct view_txn *t);

#endif
