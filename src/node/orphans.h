/* After a forced recovery, a node that rejoins may hold containers and volumes that the recovered
 * state never heard of. Garbage collection would delete them; they go to fs/orphans instead. */
#ifndef NODE_ORPHANS_H
#define NODE_ORPHANS_H

#include "store/view.h"

#define ORPHANS_MARKER "rejoining" /* in the data directory: serve has replaced the log */

struct node_role;

/* Does nothing without the marker. `t` must be current; call it before any sweep. */
int orphans_rescue(struct node_role *n, struct view_txn *t, struct err *e);

#endif
