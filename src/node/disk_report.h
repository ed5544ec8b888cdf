/* Tells the leader how much of this node's disk is free once that is little, and how much of its
 * memory is used, so that new containers go where they fit (model/node/room.h). */
#ifndef NODE_DISK_REPORT_H
#define NODE_DISK_REPORT_H

#include "node/node.h"

void disk_report_start(struct node_role *n);

#endif
