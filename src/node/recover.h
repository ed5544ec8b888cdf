/* What a node role finds when it starts. */
#ifndef NODE_RECOVER_H
#define NODE_RECOVER_H

#include "node/node.h"

void recover(struct node_role *n);                    /* at start: shims and records of before */
int  recover_check(const struct node_role *n, struct err *e); /* OP_TOO_EARLY until then */
void recover_sweep(struct node_role *n, struct view_txn *t); /* files of containers and volumes that the state does not have here go */
/* Takes away the directory of one volume if the state does not have it here, or with `marks` if it is an earlier volume's. */
int volume_sweep(struct node_role *n, struct view_txn *t, struct str account, struct str name, bool marks, struct err *e);
void volumes_sweep(struct node_role *n, struct view_txn *t); /* those of volumes only */

#endif
