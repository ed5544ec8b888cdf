/* Tasks in the leader's transaction: their records follow their containers (task.c), and the
 * planner's steps are carried out (task_step.c, task_launch.c). Private to store/. */
#ifndef STORE_SERVICE_TASK_H
#define STORE_SERVICE_TASK_H

#include "sched/rollout.h"
#include "store/cmd.h"

/* What placement has to know of a new task's service. */
struct task_placement {
	struct str node;     /* of a global task */
	struct strs copies;  /* the node of each task in another slot */
	struct strs full;    /* nodes that have as many as the service allows */
	struct strs failed;  /* nodes that have lately failed to start this version */
	struct str previous; /* where the slot ran last, unless another slot runs there now */
};

/* The container `gone` does not count. */
void task_placement_of(struct arena *a, const struct rollout *r, const struct task *t,
                       struct str gone, struct task_placement *out);
/* Finds the full nodes for a task's existing container, which follows its volume. */
int task_full_nodes(struct command_env *c, const struct container *ct, struct strs *full,
                    struct err *e);

/* Gives `t` the service's first slot, and places a container that runs beside that slot's task. */
int service_first_slot(struct command_env *c, struct service *s, struct task *t,
                       struct task_placement *out, struct err *e);

/* The nodes on which a global service with this spec would run. */
int global_task_count(struct command_env *c, const struct service_spec *spec,
                      const struct container *template, int64_t *count, struct err *e);

struct str alloc_service_id(struct command_env *c); /* also for tasks */

int service_load(struct command_env *c, struct str id, struct service *out, struct err *e);
/* Plans, saves the service and takes the next steps. Every change of a service passes here, also
 * the planner's own rollback. EINPROGRESS as command_run(). */
int service_advance(struct command_env *c, struct service *s, struct err *e);
/* Sets the replicas of a service that follows its load, and `due_ns`. */
int service_scale(struct command_env *c, struct rollout *r, struct err *e);
/* The record, templates and all else of a removed service go; it has no task left. */
int service_forget(struct command_env *c, const struct service *s, struct err *e);
int service_event(struct command_env *c, const struct service *s, const char *action,
                  struct err *e);
/* `due_ns` 0: never. */
int service_due(struct command_env *c, struct str account, struct str id, int64_t due_ns,
                struct err *e);
/* EPERM if a service of the network's account is on it. */
int services_check_network(struct command_env *c, const struct network *n, struct err *e);
/* EBUSY while the account has a service. */
int services_forget_account(struct command_env *c, struct str login, struct err *e);

/* Returns 1 if the container is a task, 0 or -1. */
int task_of(struct command_env *c, const struct container *ct, struct task *t, struct err *e);
int task_save(struct command_env *c, const struct task *t, struct err *e);
/* The same, and its service is due at once. */
int task_save_and_wake(struct command_env *c, const struct task *t, struct err *e);
/* Returns whether no node that is up still has a connection to a task that has left the rotation.
 */
bool task_is_released_by_all(struct command_env *c, const struct task *t);
typedef bool task_test_fn(const struct task *t);
bool task_has_sibling(struct command_env *c, const struct task *t, task_test_fn *test);
/* Takes a task out of the rotation until its container has stopped. */
int task_withdraw(struct command_env *c, struct task *t, struct err *e);
bool task_has_requests(struct command_env *c, const struct task *t); /* after task_withdraw() */
/* At the end of each run: the next one serves only once its port is open. The caller saves `ct`. */
int task_probe_again(struct command_env *c, struct container *ct, struct err *e);
/* Both do nothing for a container that is no task. */
int task_container_changed(struct command_env *c, const struct container *ct, struct err *e);
int task_container_removed(struct command_env *c, const struct container *ct, struct err *e);
bool task_awaits_volume(struct command_env *c, struct str account, struct str volume);
/* EBUSY, naming `what`, for a task's container. */
int task_refuse(const struct container *ct, const char *what, struct err *e);
/* Failover of a task: its container is removed, and the planner fills the slot. */
int task_abandon(struct command_env *c, const struct container *ct, struct err *e);

/* An ended task's container gives back its room and its addresses. Saves both. */
int task_retire(struct command_env *c, struct task *t, struct container *ct, struct err *e);

/* A refusal is no error: it is noted in the task, with the time of the next attempt. */
int task_launch(struct command_env *c, const struct rollout *r, const struct rollout_step *step,
                struct err *e);

/* Sets `node` to where a task would start that replaces `t`, if it would. It changes nothing. */
int task_replacement_node(struct command_env *c, const struct rollout *r, const struct task *t,
                          struct str *node, struct err *e);

/* Runs another command inside this one, with its checks and its undo. */
int command_nest(struct command_env *c, int cmd, const struct field *f, const void *in,
                 struct str *result, struct err *e);

/* Takes from `ct`, which is about to be created for `t`, the constraints "node==" that were
 * overridden when the slot followed its volume (task_pin.c). */
int task_pins_lift(struct command_env *c, const struct rollout *r, const struct task *t,
                   struct container *ct, struct err *e);

/* --- task_restart.c; the caller saves the container, which need not be a task --- */

/* Returns 1 if the container is to start again, 0 or -1. */
int task_process_ended(struct command_env *c, struct container *ct, struct err *e);
/* EBUSY for a task that cannot be restarted by a command. */
int task_restart_admit(struct command_env *c, struct container *ct, struct err *e);

/* --- task_dormant.c --- */

/* Call them before and after the container of a reservation is created. */
void reservation_prepare(struct container *ct);
int reservation_finish(struct command_env *c, struct task *t, struct container *ct, struct err *e);
/* Gives the anonymous volumes of the dormant task to a container that is about to be created. */
int dormant_volumes_inherit(struct command_env *c, const struct task *dormant,
                            struct container *heir, struct err *e);
/* The task becomes an ordinary ended one. With `forget`, the slot's history does not keep it. */
int dormant_release(struct command_env *c, struct task *t, bool forget, struct err *e);
/* EBUSY for the container of a dormant task. */
int dormant_refuse_removal(const struct container *ct, struct err *e);

/* --- stop_order.c: sched/stop_order.h in the leader's transaction --- */

/* Sets the service's `stop_phase`, r->needed and r->due_ns. Call it before the planner. */
int stop_order_follow(struct command_env *c, struct rollout *r, struct err *e);
/* A new service takes the name and the addresses of a removed one, which waits no longer. */
int stop_order_yield(struct command_env *c, struct str name, struct err *e);
/* A withdrawn task has stopped, so those that it depends on may follow. */
int stop_order_wake(struct command_env *c, const struct task *t, struct err *e);
/* The services that have to stop before that of `t`. */
int task_dependents(struct command_env *c, const struct task *t, struct services *out,
                    struct err *e);

/* --- streams.c: the door's WebSockets and event streams during a pause --- */

/* Call it when the plan's tasks are saved. */
int streams_follow(struct command_env *c, const struct rollout *r, struct err *e);
/* The task has outlived its stop signal, and still has clients. */
int streams_task_lingers(struct command_env *c, const struct container *ct, struct err *e);

/* --- rebalance.c --- */

/* Call it after the planner. */
int service_rebalance(struct command_env *c, struct rollout *r, struct err *e);
/* A node has begun to take tasks: it has joined or returned, or its drain has ended. */
int rebalance_node_opened(struct command_env *c, struct err *e);
int rebalance_set(struct command_env *c, struct str value, struct err *e); /* "on" or "off" */

#endif
