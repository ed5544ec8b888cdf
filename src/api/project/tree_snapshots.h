/* A snapshot or a restore of BIND_TREE covers the projects' volumes too, as parts of the tree. Each
 * has a snapshot of its own under the same name. No other volume has parts. */
#ifndef API_PROJECT_TREE_SNAPSHOTS_H
#define API_PROJECT_TREE_SNAPSHOTS_H

#include "api/volume/restores.h"
#include "api/volume/volume_snapshots.h"

/* A tree whose files are all in such volumes has no node yet. */
int tree_snapshot_prepare(struct req *r, const struct volume *v, struct err *e);
/* After the tree's own snapshot has begun. */
int tree_snapshot_spread(struct req *r, const struct snapshot_plan *plan, struct err *e);
/* Makes the tree's status that of all parts. */
int tree_snapshot_gather(struct req *r, struct snapshot_plan *plan, struct err *e);
int tree_snapshot_remove_parts(struct req *r, const struct volume_snapshot *s, struct err *e);

/* Replaces both by the snapshot that has this path of the tree, and by the path in it. */
int tree_snapshot_route(struct req *r, struct str *ref, struct str *path, struct err *e);

/* Pairs of a project's volume and the snapshot, as VOLUME@NAME, to which it goes back with the
 * tree. `snapshot` is as for api_restore_begin(). */
int tree_restore_parts(struct req *r, const struct volume *v, struct str snapshot,
                       struct pairs *out, struct err *e);
/* api_restore_begin() for any volume, and for those parts. */
int tree_restore_begin(struct req *r, const struct volume *v, struct str snapshot,
                       struct volume_restore *out, struct err *e);
/* Makes the tree's status that of all parts whose restores began with it. */
int tree_restore_gather(struct req *r, struct volume_restore *restore, struct err *e);

#endif
