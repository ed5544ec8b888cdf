/* A project's task starts again in the same container (sched/compose.h). See task.h. */
#include "store/service/task.h"

#include "codec/rec.h"
#include "sched/compose.h"

#include <errno.h>

/* Returns 1 if the container is a task under Compose's rules, 0 or -1. */
static int load(struct command_env *c, const struct container *ct, struct service *s,
                struct task *t, struct err *e)
{
	if (!ct->task.id.n)
		return 0;
	if (txn_get(c->t, c->a, service_key(c->a, ct->account, ct->task.service), service_fields, s,
	            e) < 0)
		return -1;
	return s->spec.compose && !s->removed ? task_of(c, ct, t, e) : 0;
}

static int tasks_add(struct command_env *c, const struct service *s, struct tasks *out,
                     struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_TASK, s->account, s->id), task_fields, e);
	struct task t;

	while (SCAN_NEXT(&all, &t)) {
		rec_copy(c->a, task_fields, &t, &t);
		ARENA_APPEND(c->a, out, t);
	}
	return all.rc;
}

static int neighbours_add(struct command_env *c, const struct service *s, struct tasks *out,
                          struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_SERVICE, s->account), service_fields, e);
	struct str project = pairs_value(&s->spec.labels, LABEL_STACK);
	struct service other;

	while (SCAN_NEXT(&all, &other))
		if (!str_eq(other.id, s->id) && !mode_is_job(other.spec.mode) &&
		    str_eq(pairs_value(&other.spec.labels, LABEL_STACK), project) &&
		    tasks_add(c, &other, out, e))
			return -1;
	return all.rc;
}

int task_process_ended(struct command_env *c, struct container *ct, struct err *e)
{
	int64_t ran_ms = (ct->finished.ns - ct->started.ns) / NS_PER_MS, delay_ms;
	struct service s = { 0 };
	struct task t = { 0 };
	struct task_exit x = { .service = &s,
		               .status = ct->exit_code,
		               .now_ns = c->now_ns,
		               .crashes = container_crashes_after(ct, ran_ms, ct->exit_code),
		               .backoff_ms = container_backoff(ct, ran_ms) };
	int found = ct->want == WANT_RUNNING ? load(c, ct, &s, &t, e) : 0;

	if (found <= 0)
		return found;
	if (tasks_add(c, &s, &x.tasks, e) ||
	    (s.status.state == UPDATE_RUNNING && neighbours_add(c, &s, &x.neighbours, e)))
		return -1;
	delay_ms = compose_exit(&x, &t);
	if (task_save_and_wake(c, &t, e))
		return -1;
	if (delay_ms < 0)
		return 0;
	ct->status = STATUS_RESTARTING;
	ct->stopped_by_user = false;
	ct->backoff_ms = x.backoff_ms;
	ct->crashes = x.crashes;
	ct->restart_count++;
	ct->next_start.ns = ct->finished.ns + delay_ms * NS_PER_MS;
	return 1;
}

int task_restart_admit(struct command_env *c, struct container *ct, struct err *e)
{
	struct service s = { 0 };
	struct task t = { 0 };

	if (load(c, ct, &s, &t, e) < 0)
		return -1;
	if (!t.id.n || t.goal != GOAL_RUN || task_has_ended(&t) || ct->held)
		return task_refuse(ct, "restarted", e);
	if (s.held.n)
		return err_set(e, EBUSY, "container %.*s cannot be restarted yet: %.*s",
		               STR_ARG(ct->name), STR_ARG(s.held));
	t.compose.crashes = (struct crashes){ 0 };
	return task_save(c, &t, e);
}
