/* A task's record follows its container and what the nodes report. See task.h. */
#include "store/service/task.h"

#include "base/ip.h"
#include "codec/rec.h"
#include "model/service/task_ended.h"
#include "store/service/endpoint.h"

#include <errno.h>

int command_nest(struct command_env *c, int cmd, const struct field *f, const void *in,
                 struct str *result, struct err *e)
{
	struct str ignored;

	return command_run(c, cmd, rec_encode_arena(c->a, f, in), result ?: &ignored, e);
}

int service_due(struct command_env *c, struct str account, struct str id, int64_t due_ns,
                struct err *e)
{
	struct str key = key_make(c->a, KEY_SERVICE_DUE, account, id);

	if (!due_ns)
		return txn_del(c->t, key, e);
	/* "At once" must not depend on the clock of the next leader. */
	return number_put(c, key, due_ns <= c->now_ns ? 0 : due_ns, e);
}

static int ended_save(struct command_env *c, const struct task *t, struct err *e)
{
	struct str key = key_make(c->a, KEY_TASK_ENDED, t->account, t->service, t->id);

	if (task_has_ended(t) && task_log_is_open(t))
		return txn_put_raw(c->t, key, t->node, e);
	return txn_del(c->t, key, e);
}

static int survey_save(struct command_env *c, const struct task *t, struct err *e)
{
	struct str key = key_make(c->a, KEY_TASK_SURVEYED, t->account, t->service, t->id);

	if ((t->compose.asked.ns && t->goal == GOAL_RUN && !task_has_ended(t)) ||
	    task_shows_listeners(t))
		return txn_put_raw(c->t, key, t->container, e);
	return txn_del(c->t, key, e);
}

int task_save(struct command_env *c, const struct task *t, struct err *e)
{
	struct str draining = key_make(c->a, KEY_TASK_DRAINING, t->account, t->service, t->id);
	bool drains =
		t->draining.ns && t->ready.ns && !t->serving && !t->signalled && !task_has_ended(t);

	if (txn_put(c->t, task_key(c->a, t->account, t->service, t->id), task_fields, t, e) ||
	    service_backend_save(c, t, e) || ended_save(c, t, e) || survey_save(c, t, e))
		return -1;
	if (!drains)
		return txn_del(c->t, draining, e);
	return txn_has(c->t, draining) ? 0 : number_put(c, draining, c->revision, e);
}

int task_save_and_wake(struct command_env *c, const struct task *t, struct err *e)
{
	return task_save(c, t, e) ?: service_due(c, t->account, t->service, c->now_ns, e);
}

/* The service is due only if something has changed. */
static int save_news(struct command_env *c, const struct task *t, struct err *e)
{
	size_t written = txn_set(c->t).n;

	if (task_save(c, t, e))
		return -1;
	return txn_set(c->t).n == written ? 0
	                                  : service_due(c, t->account, t->service, c->now_ns, e);
}

int task_of(struct command_env *c, const struct container *ct, struct task *t, struct err *e)
{
	if (!ct->task.id.n)
		return 0;
	return txn_get(c->t, c->a, task_key(c->a, ct->account, ct->task.service, ct->task.id),
	               task_fields, t, e);
}

static void set_state(struct command_env *c, struct task *t, enum task_state state)
{
	if (t->state != state)
		t->changed.ns = c->now_ns;
	t->state = state;
}

static void follow_end(struct command_env *c, struct task *t, const struct container *ct)
{
	t->exit_code = ct->exit_code;
	if (t->goal != GOAL_RUN) {
		set_state(c, t, t->faulty ? TASK_FAILED : TASK_SHUTDOWN);
	} else if (ct->error.n) {
		set_state(c, t, ct->started.ns ? TASK_FAILED : TASK_REJECTED);
		t->error = ct->error;
	} else if (ct->exit_code || !ct->started.ns) {
		set_state(c, t, TASK_FAILED);
		t->error =
			arena_printf(c->a, "task: non-zero exit (%lld)%s", (long long)ct->exit_code,
		                     ct->oom_killed ? ": out of memory" : "");
	} else {
		set_state(c, t, TASK_COMPLETE);
	}
}

static void follow_run(struct command_env *c, struct task *t, const struct container *ct)
{
	if (t->state < TASK_STARTING) {
		set_state(c, t, TASK_STARTING);
		t->started.ns = c->now_ns;
		t->compose.passed_this_run = false;
		t->compose.answered.ns = 0;
		t->listening.n = 0;
	}
	t->paused = ct->status == STATUS_PAUSED;
	t->listens = t->probed && !ct->task.probe_port;
	t->health = !ct->health.n                    ? HEALTH_UNCHECKED
	            : str_is(ct->health, "healthy")  ? HEALTH_GOOD
	            : str_is(ct->health, "starting") ? HEALTH_STARTING
	                                             : HEALTH_BAD;
}

static void follow_addresses(struct command_env *c, struct task *t, const struct container *ct)
{
	t->endpoints.v = arena_new_n(c->a, struct endpoint_settings, ct->endpoints.n);
	t->endpoints.n = ct->endpoints.n;
	for (size_t i = 0; i < ct->endpoints.n; i++) {
		const struct endpoint_settings *ep = &ct->endpoints.v[i];

		t->endpoints.v[i] = (struct endpoint_settings){
			.network = ep->network,
			.network_id = ep->network_id,
			.ip = ep->ip,
			.ip6 = ep->ip6,
			.mac = ep->mac,
			.prefix_len = ep->prefix_len,
			.internal = ep->internal,
			.gw_priority = ep->gw_priority,
		};
	}
}

/* A move, a restore or a restart has told this run to stop, and starts another. */
static bool is_restarting(const struct container *ct)
{
	return ct->want == WANT_RUNNING && (ct->gen < ct->held_gen || ct->gen < ct->restart_gen);
}

int task_container_changed(struct command_env *c, const struct container *ct, struct err *e)
{
	struct task t = { 0 };
	int found = task_of(c, ct, &t, e);

	if (found <= 0)
		return found;
	t.node = ct->node;
	t.dormant = ct->task.dormant;
	if (t.compose.withdrawn && !container_is_running(ct)) {
		t.compose.withdrawn = false;
		if (stop_order_wake(c, &t, e))
			return -1;
	}
	if (task_has_ended(&t))
		return save_news(c, &t, e);
	follow_addresses(c, &t, ct);
	if (container_is_running(ct) && !is_restarting(ct)) {
		follow_run(c, &t, ct);
	} else if (ct->want == WANT_RUNNING || (ct->held && t.goal == GOAL_RUN)) {
		set_state(c, &t,
		          TASK_PREPARING); /* also while a migration moves it with its volumes */
		t.health = HEALTH_UNCHECKED;
		t.listens = false;
		if (t.goal == GOAL_RUN && !container_is_running(ct))
			t.draining.ns = 0;
	} else {
		follow_end(c, &t, ct);
	}
	return save_news(c, &t, e);
}

int task_container_removed(struct command_env *c, const struct container *ct, struct err *e)
{
	struct task t = { 0 };
	int found = task_of(c, ct, &t, e);

	if (found <= 0)
		return found;
	if (!task_has_ended(&t) && t.goal != GOAL_RUN) {
		follow_end(c, &t, ct);
	} else if (!task_has_ended(&t)) {
		bool lost = place_lost(c, ct->node);

		set_state(c, &t, lost ? TASK_ORPHANED : TASK_FAILED);
		t.error = lost ? STR("its node is lost") : STR("its container was removed");
	}
	t.container = STR_NONE;
	t.serving = t.compose.reachable = t.dormant = false;
	t.endpoints.n = 0;
	return save_news(c, &t, e);
}

bool task_awaits_volume(struct command_env *c, struct str account, struct str volume)
{
	auto_scan s = scan_readable(c, key_prefix(c->a, KEY_TASK, account), task_fields, NULL);
	struct task t;

	while (SCAN_NEXT(&s, &t))
		if (str_eq(t.awaits, volume))
			return true;
	return false;
}

int task_refuse(const struct container *ct, const char *what, struct err *e)
{
	if (!ct->task.id.n)
		return 0;
	return err_set(
		e, EBUSY,
		"container %.*s is a task of a service and cannot be %s; use docker service update",
		STR_ARG(ct->name), what);
}

int task_abandon(struct command_env *c, const struct container *ct, struct err *e)
{
	const struct container_remove remove = { .id = ct->id, .force = true, .volumes = true };

	return command_nest(c, CMD_CONTAINER_REMOVE, container_remove_fields, &remove, NULL, e);
}

COMMAND(cmd_task_release)
{
	const struct task_release *q = in;
	struct str account, rest, service, task;
	struct strs draining;

	if (q->except.n > TASK_RELEASE_EXCEPT_MAX)
		return err_set(e, E2BIG, "a release names %zu tasks", q->except.n);
	if (txn_put(c->t, key_make(c->a, KEY_TASK_RELEASE, c->node), task_release_fields, q, e) ||
	    txn_keys(c->t, c->a, STR(KEY_TASK_DRAINING "/"), SIZE_MAX, &draining, e))
		return -1;
	for (size_t i = 0; i < draining.n; i++)
		if (str_cut(str_drop(draining.v[i], sizeof KEY_TASK_DRAINING), '/', &account,
		            &rest) &&
		    str_cut(rest, '/', &service, &task) &&
		    service_due(c, account, service, c->now_ns, e))
			return -1;
	return 0;
}

COMMAND(cmd_task_log_keep)
{
	const struct task_log_keep *q = in;
	struct str key = task_key(c->a, c->account, q->service, q->task), ignored;
	struct task t = { 0 };

	if (txn_get(c->t, c->a, key, task_fields, &t, e) < 0)
		return -1;
	if (!task_log_is_open(&t) || t.kept.file != q->from.file || t.kept.offset != q->from.offset)
		return err_set(e, ESTALE, "the task has changed meanwhile");
	if (q->put.n && command_run(c, CMD_OBJECT_PUT, q->put, &ignored, e))
		return -1;
	t.first_file = t.first_file ?: q->to.file;
	t.kept = q->to;
	t.log_objects = q->objects;
	t.log_complete = !q->put.n;
	t.log_error = STR_NONE;
	return t.log_complete ? task_save_and_wake(c, &t, e) : task_save(c, &t, e);
}

COMMAND(cmd_task_log_error)
{
	const struct task_log_error *q = in;
	struct str key = task_key(c->a, c->account, q->service, q->task);
	struct task t = { 0 };

	if (txn_get(c->t, c->a, key, task_fields, &t, e) < 0)
		return -1;
	if (!task_log_is_open(&t))
		return err_set(e, ESTALE, "the task has changed meanwhile");
	t.log_error = str_head(q->error, ERR_MSG_MAX);
	return task_has_ended(&t) ? task_save_and_wake(c, &t, e) : task_save(c, &t, e);
}

/* It is shown to users as it is. */
static bool is_listener(struct str text)
{
	struct str host, port;
	int64_t number;
	struct ip ip;

	return host_port_cut(text, &host, &port) && ip_parse(host, &ip) &&
	       port.n < sizeof "65535" && str_to_i64(port, &number);
}

static int survey_check(const struct task_listens *q, struct err *e)
{
	for (size_t i = 0; i < q->ports.n; i++)
		if (i == TASK_PORTS_MAX || q->ports.v[i].n >= sizeof "65535")
			return err_set(e, EINVAL, "not a list of up to %d ports", TASK_PORTS_MAX);
	for (size_t i = 0; i < q->listening.n; i++)
		if (i == TASK_LISTENING_MAX || !is_listener(q->listening.v[i]))
			return err_set(e, EINVAL, "not a list of up to %d addresses with ports",
			               TASK_LISTENING_MAX);
	return 0;
}

static int survey_note(struct command_env *c, const struct container *ct,
                       const struct task_listens *q, struct err *e)
{
	struct task t = { 0 };
	int found;

	if (survey_check(q, e))
		return -1;
	found = task_of(c, ct, &t, e);
	if (found <= 0 || t.goal != GOAL_RUN)
		return found < 0 ? -1 : 0;
	if (task_shows_listeners(&t))
		t.listening = q->listening;
	if (t.compose.activity)
		t.compose.activity = q->busy ? ACTIVITY_BUSY : ACTIVITY_IDLE;
	if (t.compose.asked.ns &&
	    !(t.compose.answered.ns && strs_eq(&t.compose.ports, &q->ports))) {
		t.compose.ports = q->ports;
		t.compose.answered.ns = c->now_ns;
	}
	return t.compose.asked.ns || t.compose.activity ? save_news(c, &t, e) : task_save(c, &t, e);
}

COMMAND(cmd_task_listens)
{
	const struct task_listens *q = in;
	struct container ct = { 0 };

	if (container_load(c, q->id, &ct, e))
		return -1;
	if (!str_eq(ct.node, c->node))
		return 0;
	if (q->lingers)
		return streams_task_lingers(c, &ct, e);
	if (is_restarting(&ct))
		return 0;
	if (q->surveyed)
		return survey_note(c, &ct, q, e);
	if (!container_is_running(&ct)) /* it has come after the end of its run */
		return 0;
	ct.task.probe_port = 0;
	return container_save(c, &ct, e);
}
