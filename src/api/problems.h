/* What keeps tasks from running and things from leaving a node, each with its remedy. The sentences
 * come from model/reach.h and from the leader's last attempt to place a task. */
#ifndef API_PROBLEMS_H
#define API_PROBLEMS_H

#include "model/admin.h"
#include "model/service.h"
#include "store/view.h"

/* Gives a copy of a task the state and the error that its owner is to see. Its record holds only
 * what its node reported last. */
int task_diagnose(struct view_txn *t, struct arena *a, struct task *task, struct err *e);

/* Fills `staying` and `leaving` of a drained node. */
int node_leftovers(struct view_txn *t, struct arena *a, struct node_detail *d, struct err *e);

/* Fails with EBUSY if removing the node would make a service start again on an empty volume, or if
 * a drain has left something that another drain would not move. */
int node_removal_check(struct view_txn *t, struct arena *a, const struct node *n, struct err *e);

#endif
