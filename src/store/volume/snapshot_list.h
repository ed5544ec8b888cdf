/* Lists the snapshots of volumes, for the API and for commands alike. Results live in state.a. */
#ifndef STORE_SNAPSHOT_LIST_H
#define STORE_SNAPSHOT_LIST_H

#include "model/image/image.h"
#include "model/volume/volume_snapshot.h"
#include "object/tree.h"

/* Those that the account sees, oldest first for each volume; without `volume`, of all. */
int snapshots_list(struct object_tree state, struct str account, struct str volume,
                   struct volume_snapshots *out, struct err *e);
/* Without the foreign ones. Whatever chooses a snapshot for the account chooses among these. */
int snapshots_list_own(struct object_tree state, struct str account, struct str volume,
                       struct volume_snapshots *out, struct err *e);

/* Only the default snapshots, including the orphans. */
int snapshots_list_default(struct object_tree state, struct str account, struct str volume,
                           struct volume_snapshots *out, struct err *e);

/* What failed default snapshots have left (model/volume/volume_default.h), which no other list has.
 */
int snapshots_list_drafts(struct object_tree state, struct str account, struct str volume,
                          struct volume_snapshots *out, struct err *e);

/* Whether it was taken by a schedule of that very volume. */
bool snapshot_is_of(const struct volume_snapshot *s, const struct volume *v);

/* A default snapshot lasts as long as its volume exists or can be undeleted. 1, 0, -1. */
int snapshot_is_orphan(struct object_tree state, struct str account,
                       const struct volume_snapshot *s, struct err *e);

/* The names of the directories in `path`, which need not exist. */
int snapshot_directories(struct object_tree state, struct str path, struct strs *out,
                         struct err *e);

/* The blobs that hold its bytes. */
int snapshot_parts(struct object_tree state, const struct volume_snapshot *s,
                   struct blob_parts *out, struct err *e);

#endif
