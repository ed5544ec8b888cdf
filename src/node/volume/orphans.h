/* After a forced recovery, a node that rejoins may hold containers and volumes that the recovered
 * state never heard of. Garbage collection would delete them; they go to fs/orphans instead. So
 * does, from a release before 0.5.0, a volume that was removed or restored while this node was
 * lost. */
#ifndef NODE_VOLUME_ORPHANS_H
#define NODE_VOLUME_ORPHANS_H

#include "store/view.h"

#define ORPHANS_MARKER "rejoining" /* in the data directory: serve has replaced the log */

struct node_role;

/* Does nothing without the marker. `t` must be current; call it before any sweep. */
int orphans_rescue(struct node_role *n, struct view_txn *t, struct err *e);

/* Call before a volume's directory is removed or replaced; after an error it must stay. */
int orphans_keep_volume(struct node_role *n, struct view_txn *t, struct str account,
                        struct str name, struct err *e);
/* Whatever the state says. Absent is success. */
int orphans_set_aside(struct node_role *n, struct str account, struct str name, struct err *e);
/* orphans_keep_volume() for each of this node's orphan/ keys, and has the keys deleted. */
void orphans_sweep(struct node_role *n, struct view_txn *t);

#endif
