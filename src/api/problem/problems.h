/* What keeps tasks from running and things from leaving a node, each with its remedy. The sentences
 * come from model/container/reach.h and from the leader's last attempt to place a task. */
#ifndef API_PROBLEMS_H
#define API_PROBLEMS_H

#include "model/admin.h"
#include "model/service/service.h"
#include "store/view.h"

/* Gives a copy of a task the state and the error that its owner is to see. Its record holds only
 * what its node reported last. */
int task_diagnose(struct view_txn *t, struct arena *a, struct task *task, struct err *e);

/* Of a global service: "" unless its tasks on the node of `task` keep failing. */
struct str task_crash_loop(struct view_txn *t, struct arena *a, const struct service *s,
                           const struct tasks *all, const struct task *task);

/* If the task listens, but not where it is expected to, sets `cause` to that and its remedy
 * (api/service/listening.c). */
int task_port_diagnose(struct view_txn *t, struct arena *a, const struct task *task,
                       struct str *cause, struct err *e);
/* The same for a list as in task.listening. Pure. */
struct str listening_explain(struct arena *a, const struct strs *listening, int64_t expected);

/* The mounts of a task's container; none once the task has ended. */
int task_mounts_read(struct view_txn *t, struct arena *a, const struct task *task,
                     struct mount_points *out, struct err *e);
/* If the task writes over the network to a `local` volume that a task on another node writes to as
 * well, sets `notice` to that cause and its remedies. */
int task_shared_writes(struct view_txn *t, struct arena *a, const struct task *task,
                       struct str *notice, struct err *e);

/* Fills in s->services_down and s->services_lack_images. */
int services_down_read(struct view_txn *t, struct arena *a, struct status *s, struct err *e);

/* Fills `staying` and `leaving` of a drained node. */
int node_leftovers(struct view_txn *t, struct arena *a, struct node_detail *d, struct err *e);

/* Fails with EBUSY if the node's data has yet to come from a backup, or if a drain has left
 * something that another drain would not move. Volumes are the caller's concern. */
int node_removal_check(struct view_txn *t, struct arena *a, const struct node *n, struct err *e);

#endif
