/* The routes of `triton volume` and `triton node drain --move-data`. Every account may use the
 * former for itself; an operator names another with ?account=LOGIN. */
#ifndef ADMIN_VOLUMES_H
#define ADMIN_VOLUMES_H

#include "api/api.h"

endpoint_fn admin_volumes, admin_volume_move, admin_moves, admin_move_show, admin_move_act,
	admin_evacuate;

endpoint_fn admin_volume_set, admin_volume_snapshot, admin_volume_snapshot_status,
	admin_volume_snapshots, admin_volume_snapshot_get, admin_volume_snapshot_remove;

/* admin_node_find() with a transaction of its own. */
int admin_node_named(struct req *r, struct str ref, struct node *out, struct err *e);
int admin_volume_restore(struct req *r, struct err *e);
int admin_volume_restore_status(struct req *r, struct err *e);

#endif
