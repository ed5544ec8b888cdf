/* The list of the containers that the node itself has stopped, which outlasts a reboot. */
#ifndef NODE_INTERRUPTED_H
#define NODE_INTERRUPTED_H

#include "node/node.h"

void interrupted_load(struct node_role *n);
void interrupted_record(struct node_role *n); /* adds all that run or start */
void interrupted_add(struct str id);
void interrupted_save(struct node_role *n); /* after adding some */
bool interrupted_has(struct str id);
void interrupted_forget(struct str id);      /* it starts again */
void interrupted_sweep(struct node_role *n); /* drops the list when all exits are recorded */

#endif
