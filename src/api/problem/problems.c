#include "api/problem/problems.h"

#include "api/object/blobs.h"
#include "api/problem/list.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/find.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/door/door.h"
#include "model/node/failover.h"
#include "model/project/project.h"
#include "model/volume/migration.h"
#include "model/volume/share.h"
#include "model/volume/volume_restore.h"
#include "sched/compose.h"
#include "sched/rollout.h"
#include "store/service/task_files.h"
#include "store/view_records.h"
#include "store/volume/places.h"

#include <errno.h>
#include <sys/param.h>

#define REFUSALS_PASSING 2 /* so many may be due to a volume that is just switching nodes */
#define LOOP_FAILURES    3 /* of one slot, within LOOP_NS */
#define CLOSED_PORT_NS   (30 * NS_PER_SECOND)
#define OUTAGE_NS        (10 * NS_PER_SECOND)
#define LOOP_NS          (5 * NS_PER_MINUTE)

static void problem_add(struct arena *a, struct problems *all, struct problem p)
{
	if (all->n == PROBLEMS_MAX)
		return;
	all->v = arena_more(a, all->v, all->n, sizeof p);
	rec_copy(a, problem_fields, &all->v[all->n++], &p);
}

/* --- tasks and services --- */

static int diagnose_lost(struct view_txn *t, struct arena *a, const struct node *n,
                         struct task *task, struct err *e)
{
	struct str key = key_make(a, KEY_CONTAINER, task->account, task->container);
	struct container c = { 0 };
	struct reach reach;

	if (view_get(t, a, key, container_fields, &c, e) < 0 ||
	    reach_read(object_tree_of(t, a), &c, REACH_ELSEWHERE, &reach, e))
		return -1;
	task->state = task->goal == GOAL_RUN ? TASK_PENDING : TASK_ORPHANED;
	if (reach.home_is_down)
		task->error = reach_explain(a, &reach);
	else if (reach.cost != REACH_FREE)
		task->error = arena_printf(
			a, "bring node %.*s back, which is lost; the task cannot leave: %s",
			STR_ARG(n->name), reach_explain(a, &reach).p);
	else if (n->shutdown && task_keeps_files(object_tree_of(t, a), &c))
		task->error =
			arena_printf(a,
		                     "node %.*s is shut down, and keeps the task's files; wait "
		                     "for it, or give them up with `docker service update --force`",
		                     STR_ARG(n->name));
	else
		task->error =
			arena_printf(a,
		                     "node %.*s is lost; the task is replaced unless it still runs "
		                     "there, in which case start triton on that node",
		                     STR_ARG(n->name));
	return 0;
}

/* A restore that fails after its switch keeps the volume's users stopped. */
static int diagnose_restores(struct view_txn *t, struct arena *a, const struct container *c,
                             struct task *task, struct err *e)
{
	for (size_t i = 0; i < c->mounts.n; i++) {
		struct str name = c->mounts.v[i].name;
		struct volume_restore r = { 0 };
		struct volume v = { 0 };

		if (view_get(t, a, key_make(a, KEY_VOLUME, c->account, name), volume_fields, &v,
		             e) < 0)
			return -1;
		if (!str_is(v.hold, HOLD_REPLACE))
			continue;
		if (view_get(t, a, key_make(a, KEY_RESTORE, c->account, name),
		             volume_restore_fields, &r, e) < 0)
			return -1;
		if (!restore_is_running(&r))
			task->error =
				arena_printf(a,
			                     "the restore of volume %.*s has failed: %.*s; "
			                     "repeat it with `triton volume restore %.*s%s%.*s`",
			                     STR_ARG(name), STR_ARG(r.error), STR_ARG(name),
			                     r.from_backup ? "" : " ",
			                     STR_ARG(r.from_backup ? STR("") : r.snapshot));
	}
	return 0;
}

/* A task on a healthy node can still have lost the home of a volume. */
static int diagnose_data(struct view_txn *t, struct arena *a, struct task *task, struct err *e)
{
	struct container c = { .account = task->account };
	struct reach reach;

	if (task_mounts_read(t, a, task, &c.mounts, e))
		return -1;
	if (task->state == TASK_PREPARING && diagnose_restores(t, a, &c, task, e))
		return -1;
	if (reach_read(object_tree_of(t, a), &c, task->node, &reach, e))
		return -1;
	if (reach.home_is_down)
		task->error = reach_explain(a, &reach);
	return 0;
}

/* What is wrong with a project's task that stays in its container all the same. */
static void diagnose_in_place(struct arena *a, struct task *task, struct str port)
{
	int64_t now_ns = agreed_now_ns();
	bool starts = task->state == TASK_STARTING && task->goal == GOAL_RUN;

	if (compose_is_in_crash_loop(task, now_ns))
		task->error =
			arena_printf(a,
		                     "it is in a crash loop: it has exited %lld times in a row, "
		                     "last with status %lld; see `docker logs %.12s`",
		                     (long long)task->compose.crashes.count,
		                     (long long)task->compose.crashes.exit_code, task->container.p);
	else if (starts && port.n)
		task->error = port;
	else if (starts && task->health == HEALTH_BAD)
		task->error = arena_printf(
			a, "its health check fails; see `docker inspect %.12s` for the output",
			task->container.p);
	else if (starts && task->health == HEALTH_UNCHECKED && task->compose.expected.n &&
	         !task->probed && now_ns > task->started.ns + 2 * PROBE_PATIENCE_NS)
		task->error =
			arena_printf(a,
		                     "it does not listen on port %s yet, as the task before it "
		                     "did; wait, or give it a healthcheck if that is meant",
		                     arena_cstr(a, strs_join(a, &task->compose.expected, ',')));
}

static int diagnose_hold(struct view_txn *t, struct arena *a, struct task *task, struct err *e)
{
	struct service s = { 0 };

	if (!task_is_about_to_start(task))
		return 0;
	if (view_get(t, a, service_key(a, task->account, task->service), service_fields, &s, e) < 0)
		return -1;
	task->error = s.held.n ? s.held : task->error;
	return 0;
}

int task_diagnose(struct view_txn *t, struct arena *a, struct task *task, struct err *e)
{
	bool is_late = agreed_now_ns() > task->started.ns + 2 * PROBE_PATIENCE_NS;
	struct str port = STR_NONE;
	struct node n = { 0 };

	if (diagnose_hold(t, a, task, e))
		return -1;
	if (task_has_ended(task) || !task->container.n)
		return 0;
	if (view_get(t, a, key_make(a, KEY_NODE, task->node), node_fields, &n, e) < 0)
		return -1;
	if (node_is_lost(&n))
		return diagnose_lost(t, a, &n, task, e);
	if (task->state == TASK_STARTING && task->health == HEALTH_UNCHECKED && task->probed &&
	    !task->listens && is_late)
		task->error = STR("its port accepts no connection yet; wait, or see its log and "
		                  "roll the service back");
	if ((task->health == HEALTH_BAD || (task->health == HEALTH_UNCHECKED && is_late)) &&
	    task_port_diagnose(t, a, task, &port, e))
		return -1;
	diagnose_in_place(a, task, port);
	return diagnose_data(t, a, task, e);
}

/* With start-first, the old tasks run on for as long as their replacements fail. */
static bool holds_up_update(const struct service *s, const struct task *failed)
{
	bool rolling = s->status.state == UPDATE_RUNNING || s->status.state == ROLLBACK_RUNNING;

	return rolling && failed->attempt && failed->serial >= s->status.first_serial;
}

/* A power cut ends a task with this status, which the node reports when it has started again. */
static bool ended_with_its_machine(const struct problem_search *q, const struct task *t)
{
	struct node n = { 0 };

	return t->exit_code == 255 && t->started.ns &&
	       view_get(q->t, q->a, key_make(q->a, KEY_NODE, t->node), node_fields, &n, NULL) ==
	               1 &&
	       t->started.ns < n.seen.ns;
}

/* A task that crashes again and again may well be running at this moment. */
static bool is_crash_loop(const struct problem_search *q, const struct service *s,
                          const struct tasks *all, const struct task *failed)
{
	int failures = 0;

	for (const struct task *t = all->v; t < all->v + all->n; t++)
		failures += t->state == TASK_FAILED && q->now_ns - t->changed.ns < LOOP_NS &&
		            t->slot == failed->slot && (t->slot || str_eq(t->node, failed->node)) &&
		            str_eq(t->template, s->spec.template) && !ended_with_its_machine(q, t);
	return failures >= LOOP_FAILURES;
}

struct str task_crash_loop(struct view_txn *t, struct arena *a, const struct service *s,
                           const struct tasks *all, const struct task *task)
{
	const struct problem_search q = { .t = t, .a = a, .now_ns = agreed_now_ns() };
	const struct task *last = NULL;

	for (const struct task *it = all->v; it < all->v + all->n; it++)
		if (it->state == TASK_FAILED && str_eq(it->node, task->node) &&
		    (!last || it->serial > last->serial))
			last = it;
	if (!last || !is_crash_loop(&q, s, all, last))
		return STR_NONE;
	return arena_printf(a, "it is in a crash loop: %.*s", STR_ARG(last->error));
}

/* The cause for a service that is short of tasks, although none of them has an error. */
static struct str stuck_cause(struct problem_search *q, const struct service *s,
                              const struct tasks *all)
{
	int64_t changed_ns = s->updated.ns;
	long long minutes;

	for (size_t i = 0; i < all->n; i++)
		changed_ns = MAX(changed_ns, all->v[i].changed.ns);
	if (q->now_ns - changed_ns < PROBLEM_PATIENCE_NS)
		return STR_NONE;
	minutes = (q->now_ns - changed_ns) / NS_PER_MINUTE;
	return arena_printf(q->a,
	                    "nothing has changed for %lld minute%s; see `docker service ps %.*s`",
	                    minutes, minutes == 1 ? "" : "s", STR_ARG(s->spec.name));
}

/* When the first task after the last ready one was created; INT64_MAX if there is none. */
static int64_t outage_began_ns(const struct tasks *all)
{
	int64_t last_ready = 0, began_ns = INT64_MAX;

	for (const struct task *t = all->v; t < all->v + all->n; t++)
		if (t->ready.ns)
			last_ready = MAX(last_ready, t->serial);
	for (const struct task *t = all->v; t < all->v + all->n; t++)
		if (t->serial > last_ready && !t->reservation && !t->dormant)
			began_ns = MIN(began_ns, t->created.ns);
	return began_ns;
}

/* The cause for a service that has no ready task, however busy its tasks are otherwise. */
static struct str outage_cause(struct problem_search *q, const struct service *s,
                               const struct tasks *all)
{
	if (q->now_ns - OUTAGE_NS < outage_began_ns(all))
		return STR_NONE;
	return arena_printf(q->a, "its new tasks are not ready yet; see `docker service ps %.*s`",
	                    STR_ARG(s->spec.name));
}

/* What the tasks that have ended say about the present. */
struct failures {
	const struct task *newest;
	const struct task *unmended; /* the newest after which no task of its slot has been ready */
	int64_t given_up;            /* nodes on which a global service is not restarted any more */
};

static bool node_is_up(struct problem_search *q, struct str id)
{
	struct node n = { 0 };

	return view_get(q->t, q->a, key_make(q->a, KEY_NODE, id), node_fields, &n, NULL) == 1 &&
	       !node_is_lost(&n);
}

static struct str slot_name(struct arena *a, const struct service *s, const struct task *t)
{
	return mode_is_global(s->spec.mode) ? t->node : arena_printf(a, "%lld", (long long)t->slot);
}

static void serial_raise(struct map *by_slot, struct str slot, int64_t serial)
{
	map_count_set(by_slot, slot, MAX(map_count(by_slot, slot), (size_t)serial));
}

/* A slot keeps its last tasks for months, and their errors are no cause of what is wrong today. */
static struct failures failures_read(struct problem_search *q, const struct service *s,
                                     const struct tasks *all)
{
	auto_map newest = { 0 };
	auto_map newest_ready = { 0 };
	auto_map filled = { 0 }; /* as by the old task of a start-first update that has gone back */
	struct failures f = { 0 };

	for (const struct task *t = all->v; t < all->v + all->n; t++) {
		serial_raise(&newest, slot_name(q->a, s, t), t->serial);
		if (t->ready.ns)
			serial_raise(&newest_ready, slot_name(q->a, s, t), t->serial);
		if (t->goal == GOAL_RUN && !task_has_ended(t))
			map_count_set(&filled, slot_name(q->a, s, t), 1);
	}
	for (const struct task *t = all->v; t < all->v + all->n; t++) {
		struct str slot = slot_name(q->a, s, t);

		if (!task_has_ended(t) || !t->error.n)
			continue;
		if (!f.newest || t->serial > f.newest->serial)
			f.newest = t;
		if (map_count(&newest_ready, slot) > (size_t)t->serial ||
		    (s->spec.mode == MODE_GLOBAL && !node_is_up(q, t->node)))
			continue;
		if (!f.unmended || t->serial > f.unmended->serial)
			f.unmended = t;
		if (s->spec.mode == MODE_GLOBAL && t->goal != GOAL_REMOVE &&
		    t->state != TASK_ORPHANED && map_count(&newest, slot) == (size_t)t->serial &&
		    !map_count(&filled, slot))
			f.given_up++;
	}
	return f;
}

static struct str failure_cause(struct arena *a, const struct service *s, const char *prefix,
                                const struct task *failed)
{
	return arena_printf(a, "%s%.*s; see `docker service logs %.*s`", prefix,
	                    STR_ARG(failed->error), STR_ARG(s->spec.name));
}

static int obstacle_find(struct problem_search *q, const struct service *s, struct tasks *all,
                         struct str *obstacle, struct err *e)
{
	for (size_t i = 0; i < all->n && !obstacle->n; i++) {
		struct task shown = all->v[i];

		if (task_has_ended(&shown))
			continue;
		if (task_diagnose(q->t, q->a, &shown, e))
			return -1;
		*obstacle = shown.error;
		/* It is being stopped for a fault of its own, and that error names no remedy. */
		if (shown.faulty && shown.error.n && str_eq(shown.error, all->v[i].error))
			*obstacle = failure_cause(q->a, s, "", &shown);
	}
	return 0;
}

/* A task counts as ready after a while even if its port stays closed. The door then has nobody to
 * send a request to. */
static bool route_port_is_closed(const struct problem_search *q, const struct service *s,
                                 const struct tasks *all)
{
	bool waited = false;

	if (!pairs_get(&s->spec.labels, STR(LABEL_HTTP_HOST)))
		return false;
	for (const struct task *t = all->v; t < all->v + all->n; t++) {
		if (!t->serving || !t->probed)
			continue;
		if (t->listens)
			return false;
		waited |= q->now_ns - t->started.ns > CLOSED_PORT_NS;
	}
	return waited;
}

/* Without a quorum the state still has them running, so only the nodes' silence tells. */
static int64_t silent_tasks(const struct problem_search *q, const struct tasks *all)
{
	int64_t count = 0;

	for (const struct task *t = all->v; q->stale && q->dc && t < all->v + all->n; t++) {
		const struct node_status *n = FIND_BY(&q->dc->nodes, id, t->node);

		count += t->state == TASK_RUNNING && n && str_is(n->state, "unreachable");
	}
	return count;
}

/* The deploy has warned of a helper's error. */
static int64_t failed_helpers(const struct service *s, const struct tasks *all)
{
	int64_t count = 0;

	if (!compose_has_rule(&s->spec, RULE_HELPER))
		return 0;
	for (const struct task *t = all->v; t < all->v + all->n; t++)
		count += t->compose.final && t->serial > s->serial - s->spec.replicas &&
		         t->state != TASK_COMPLETE && !t->compose.lasted;
	return count;
}

static int closed_port_explain(struct problem_search *q, const struct tasks *all, struct str *cause,
                               struct err *e)
{
	for (size_t i = 0; i < all->n && !cause->n; i++)
		if (task_port_diagnose(q->t, q->a, &all->v[i], cause, e))
			return -1;
	if (!cause->n)
		*cause =
			STR("none accepts connections at the port of its route; name the right one "
		            "in the label " LABEL_HTTP_PORT ", and listen on 0.0.0.0");
	return 0;
}

int check_service_tasks(struct problem_search *q, const void *record, struct err *e)
{
	const struct service *s = record;
	struct problem p = { .account = s->account, .kind = STR("service"), .name = s->spec.name };
	bool paused = s->status.state == UPDATE_PAUSED || s->status.state == ROLLBACK_PAUSED;
	bool is_job = mode_is_job(s->spec.mode), is_short;
	struct str cause = STR_NONE;
	struct arena *a = q->a;
	struct service_counts n;
	struct failures f;
	struct tasks all;

	if (s->removed)
		return 0;
	if (service_tasks(a, q->t, s, &all, e) || obstacle_find(q, s, &all, &cause, e))
		return -1;
	f = failures_read(q, s, &all);
	n = service_count(q->t, s, &all);
	n.desired += f.given_up;
	if (s->spec.mode == MODE_REPLICATED) /* otherwise only tasks that run are desired */
		n.desired -= service_finished_slots(s, &all) + failed_helpers(s, &all);
	if (!is_job && silent_tasks(q, &all)) {
		n.running = MAX(n.running - silent_tasks(q, &all), 0);
		cause = STR(
			"the rest are on nodes that do not answer, and none is replaced without a "
			"quorum; bring those nodes back");
	}
	is_short = !is_job && n.running < n.desired;
	if (!cause.n && paused)
		cause = arena_printf(a, "%.*s; deploy a version that works",
		                     STR_ARG(s->status.message));
	if (!cause.n && !is_job && n.desired && f.newest && is_crash_loop(q, s, &all, f.newest))
		cause = failure_cause(a, s, "it is in a crash loop: ", f.newest);
	if (!cause.n && !is_job && f.unmended && (is_short || holds_up_update(s, f.unmended)))
		cause = failure_cause(a, s, "", f.unmended);
	if (!cause.n && is_short)
		cause = stuck_cause(q, s, &all);
	if (!cause.n && is_short && !n.running)
		cause = outage_cause(q, s, &all);
	if (!cause.n && route_port_is_closed(q, s, &all) && closed_port_explain(q, &all, &cause, e))
		return -1;
	if (!cause.n)
		return 0;
	p.level = is_short && !n.running ? PROBLEM_CRITICAL : PROBLEM_WARNING;
	p.project = p.level == PROBLEM_CRITICAL ? service_project(&s->spec) : STR_NONE;
	p.wait = paused ? WAIT_NONE : WAIT_USUAL;
	if (is_job && !n.desired)
		problem_reportf(q, p, "no task runs: %.*s", STR_ARG(cause));
	else
		problem_reportf(q, p, "%lld of %lld tasks run: %.*s", (long long)n.running,
		                (long long)n.desired, STR_ARG(cause));
	return 0;
}

/* --- nodes --- */

struct survey {
	struct view_txn *t;
	struct arena *a;
	struct node_detail *d;
	struct str stuck; /* about something that a drain with --move-data would not move either */
};

typedef int record_fn(struct survey *s, struct arena *scratch, struct str record, struct err *e);

static int containers_each(struct survey *s, record_fn *visit, struct err *e)
{
	auto_records all = view_keys(s->t, STR(KEY_CONTAINER "/"), e);

	while (view_keys_next(&all))
		if (visit(s, &all.a, all.val, e))
			return -1;
	return all.failed ? -1 : 0;
}

/* Finds why the service cannot replace a task; `why` stays empty if it is doing so. */
static int replacement_diagnose(struct view_txn *t, struct arena *a, const struct container *c,
                                struct str *why, struct err *e)
{
	const struct service s = { .account = c->account, .id = c->task.service };
	struct task own = { 0 };
	struct tasks all;

	if (service_tasks(a, t, &s, &all, e) ||
	    view_get(t, a, task_key(a, s.account, s.id, c->task.id), task_fields, &own, e) < 0)
		return -1;
	for (const struct task *next = all.v;
	     (own.goal == GOAL_RUN || own.dormant) && next < all.v + all.n; next++) {
		bool refused = next->state == TASK_PENDING && next->refusals > REFUSALS_PASSING;

		if (next->slot == own.slot && next->serial > own.serial && next->error.n &&
		    (refused || (next->attempt && str_eq(next->template, own.template))))
			*why = arena_printf(a, "its replacement does not run: %.*s",
			                    STR_ARG(next->error));
	}
	return 0;
}

/* A drain ends such a task, whatever it mounts. */
static bool is_global_task(struct view_txn *t, struct arena *a, const struct container *c)
{
	struct service s = { 0 };

	if (c->task.id.n)
		view_get(t, a, service_key(a, c->account, c->task.service), service_fields, &s,
		         NULL);
	return mode_is_global(s.spec.mode);
}

/* Why the last move that a drain has begun for the container has failed; or "". */
static struct str move_failure(struct view_txn *t, struct arena *a, const struct container *c)
{
	auto_records all =
		view_records(t, key_prefix(a, KEY_MIGRATION, c->account), migration_fields, NULL);
	struct migration m;

	while (RECORDS_NEXT(&all, &m))
		if (m.vacates && str_is(m.state, "failed") && pairs_get(&m.containers, c->id))
			return arena_printf(a, "its move has failed: %.*s", STR_ARG(m.error));
	return STR("");
}

static int survey_container(struct survey *s, struct arena *a, struct str record, struct err *e)
{
	struct container c = { 0 };
	struct problem p;
	struct reach reach;
	bool is_replaced;

	if (rec_decode(a, record, container_place_fields, &c, e))
		return -1;
	if (!str_eq(c.node, s->d->node.id))
		return 0;
	if (rec_decode(a, record, container_fields, &c, e) ||
	    reach_read(object_tree_of(s->t, a), &c, REACH_ELSEWHERE, &reach, e))
		return -1;
	if (is_global_task(s->t, a, &c))
		reach = (struct reach){ 0 };
	is_replaced = c.task.id.n && !task_moves_alone(object_tree_of(s->t, a), &c);
	p = (struct problem){ .account = c.account,
		              .kind = is_replaced ? STR("task") : STR("container"),
		              .name = c.name,
		              .text = reach_explain(a, &reach) };
	if (!p.text.n && is_replaced && task_is_active(&c) &&
	    replacement_diagnose(s->t, a, &c, &p.text, e))
		return -1;
	if (p.text.n &&
	    (reach.cost == REACH_FREE || reach.cost == REACH_NEVER || reach.home_is_down))
		s->stuck = arena_printf(s->a, "%.*s %.*s of account %.*s cannot leave: %.*s",
		                        STR_ARG(p.kind), STR_ARG(c.name), STR_ARG(c.account),
		                        STR_ARG(p.text));
	if (!p.text.n && !c.task.id.n && !container_moves(&c) && c.want != WANT_REMOVED)
		p.text = STR("it is not reschedulable; drain with --move-data");
	if (!p.text.n && !is_replaced)
		p.text = move_failure(s->t, a, &c);
	problem_add(s->a, p.text.n ? &s->d->staying : &s->d->leaving, p);
	return 0;
}

/* An anonymous volume shares the fate of its container. */
int node_leftovers(struct view_txn *t, struct arena *a, struct node_detail *d, struct err *e)
{
	struct survey s = { .t = t, .a = a, .d = d };
	struct problem p = { .kind = STR("volume") };
	auto_records volumes = view_records(t, STR(KEY_VOLUME "/"), volume_fields, e);
	struct volume v;

	if (containers_each(&s, survey_container, e))
		return -1;
	while (RECORDS_NEXT(&volumes, &v)) {
		if (!str_eq(v.node, d->node.id) || v.anonymous)
			continue;
		p.account = v.account;
		p.name = v.name;
		p.text = volume_is_of_global_service(t, &v)
		                 ? STR("a global service keeps it for this node")
		                 : STR("its files are there; drain with --move-data");
		problem_add(a, &d->staying, p);
	}
	return volumes.failed ? -1 : 0;
}

/* A node that is known only from a backup has no files. But its volumes and instances go with it,
 * and the backup's data then has no place to go to. */
static int check_restored(struct view_txn *t, struct arena *a, const struct node *n, struct err *e)
{
	struct backup_status status = { 0 };

	if (view_get(t, a, STR(KEY_BACKUP), backup_status_fields, &status, e) < 0)
		return -1;
	if (!status.restoring.n)
		return 0;
	return err_set(e, EBUSY,
	               "the data of node %.*s is not restored yet; run `triton restore --data` "
	               "first, or give it up with --force",
	               STR_ARG(n->name));
}

int node_removal_check(struct view_txn *t, struct arena *a, const struct node *n, struct err *e)
{
	struct survey s = { .t = t, .a = a, .d = &(struct node_detail){ .node = *n } };

	if (!n->server)
		return check_restored(t, a, n, e);
	if (!node_is_lost(n) && containers_each(&s, survey_container, e))
		return -1;
	if (s.stuck.n && node_is_leaving(n))
		return err_set(e, EBUSY, "node %.*s is not empty, so its removal takes --force: %s",
		               STR_ARG(n->name), s.stuck.p);
	return 0;
}
