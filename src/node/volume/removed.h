/* The node's part in removed volumes (model/volume/removed_volume.h). The directory of each, with
 * its
 * `_data` or with the image of a DRBD volume, lies at <data>/fs/removed/<id>. */
#ifndef NODE_VOLUME_REMOVED_H
#define NODE_VOLUME_REMOVED_H

#include "model/volume/removed_volume.h"
#include "node/node.h"

#define REMOVED_DIR "fs/removed"

/* Looks after them soon: sets aside, measures, reports and deletes. */
void removed_look_soon(struct node_role *n);
/* The bytes that they would give to a node that is short of room, as of the last look. */
int64_t removed_reclaimable(void);
/* Something needs this many bytes at once, and has not got them. */
void removed_make_room(struct node_role *n, int64_t bytes);

/* Call it before the directory of a volume is deleted or replaced. It takes the directory away if
 * a record waits for it. After an error the directory must stay. */
int removed_set_aside(struct node_role *n, struct view_txn *t, struct str account, struct str name,
                      struct err *e);
/* The same for the image of a DRBD volume. 1: it is not the caller's to move. */
int removed_set_aside_copy(struct node_role *n, struct view_txn *t, struct str id, struct err *e);

/* The same for the writable layer of a container that is placed elsewhere, or gone. With an empty
 * account, it looks at the records of all. */
int removed_set_aside_container(struct node_role *n, struct view_txn *t, struct str account,
                                struct str id, struct err *e);

/* Puts the files of a removed volume in the place of those of the volume `name`. It can be
 * repeated. */
int removed_bring_back(struct node_role *n, struct view_txn *t, struct str account, struct str id,
                       struct str name, struct err *e);

/* This node's records, of one account or (with "") of all. */
int removed_list(struct node_role *n, struct view_txn *t, struct arena *a, struct str account,
                 struct removed_volumes *out, struct err *e);

/* removed_adopt.c: makes removed volumes of the volumes that lie in fs/moves and fs/orphans.
 * `known` are this node's records. */
void removed_adopt(struct node_role *n, struct view_txn *t, const struct removed_volumes *known);

#endif
