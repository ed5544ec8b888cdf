/* From the routes in the state to a plan for one door. Private to the node role's door files. */
#ifndef NODE_NET_DOOR_PLAN_H
#define NODE_NET_DOOR_PLAN_H

#include "node/network/door_delivery.h"
#include "node/network/door_routes.h"
#include "node/node.h"

/* Adds to `plan` what the door lacks. Call door_plan_wipe() afterwards. */
struct delivery_outcome door_plan_make(struct node_role *n, struct view_txn *t, struct arena *a,
                                       const struct door_routes *routes, struct delivery *d,
                                       struct door_plan *plan);
/* For a plan's `nodes`. */
struct pairs door_node_addresses(struct view_txn *t, struct arena *a);
int door_plan_order(struct node_role *n, struct view_txn *t, struct arena *a,
                    const struct door *door, struct str name, struct door_plan *plan,
                    struct err *e);
void door_plan_wipe(struct door_plan *plan);

#endif
