/* Finds the volumes and containers whose quotas are nearly used up. Their writes fail while the
 * disk has room, so nothing else would show it. The node's record lists them. */
#ifndef NODE_FULL_QUOTAS_H
#define NODE_FULL_QUOTAS_H

#include "node/node.h"

void full_quotas_sweep(struct node_role *n);

struct full_quotas full_quotas_found(void); /* valid until the next sweep */
bool full_quotas_are(struct full_quotas told);

#endif
