/* Tells the leader how much of this node's disk is free once that is little, so that new containers
 * go where their images fit (model/room.h). */
#ifndef NODE_DISK_REPORT_H
#define NODE_DISK_REPORT_H

#include "node/node.h"

void disk_report_start(struct node_role *n);

#endif
