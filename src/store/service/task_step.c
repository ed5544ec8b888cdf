/* One round of a service: read, plan, save, and carry out the steps. See task.h. */
#include "store/service/task.h"

#include "model/keys.h"
#include "model/node/group.h"
#include "sched/limits.h"
#include "sched/rules.h"
#include "store/account/suspension.h"
#include "store/billing/ledger.h"
#include "store/image/image_choice.h"
#include "store/network/pool.h"
#include "store/node/groups.h"
#include "store/project/rerun.h"
#include "store/service/backend.h"
#include "store/service/endpoint.h"
#include "store/service/secret_use.h"
#include "store/service/task_files.h"
#include "store/volume/places.h"

#include <errno.h>

/* Others wait for the leader meanwhile, so the rest is left to the next round. */
#define LAUNCHES_MAX 32
#define ROUND_BYTES  (512 << 10)

static int tasks_read(struct command_env *c, struct rollout *r, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_TASK, r->service->account, r->service->id);

	return record_list(c, prefix, task_fields, sizeof(struct task), &r->tasks, e);
}

int task_full_nodes(struct command_env *c, const struct container *ct, struct strs *full,
                    struct err *e)
{
	struct service s = { 0 };
	struct rollout r = { .service = &s };
	struct task_placement placement;

	if (txn_get(c->t, c->a, service_key(c->a, ct->account, ct->task.service), service_fields,
	            &s, e) < 0)
		return -1;
	if (mode_is_global(s.spec.mode))
		s.spec.max_per_node = 1;
	if (!s.spec.max_per_node || !container_is_wanted(ct))
		return 0;
	if (tasks_read(c, &r, e))
		return -1;
	/* A move that is being tried has changed the containers' records, but not the tasks'. */
	for (struct task *t = r.tasks.v; t < r.tasks.v + r.tasks.n; t++) {
		struct str key = key_make(c->a, KEY_CONTAINER, t->account, t->container);
		struct container other = { 0 };

		if (t->container.n &&
		    txn_get(c->t, c->a, key, container_place_fields, &other, e) < 0)
			return -1;
		t->node = other.node;
	}
	task_placement_of(c->a, &r, &(struct task){ 0 }, ct->id, &placement);
	*full = placement.full;
	return 0;
}

static void constraints_judge(const struct rules *rules, const struct node *n,
                              struct rollout_node *out)
{
	bool by_others = false;

	for (const struct rule *rule = rules->v; rule < rules->v + rules->n; rule++) {
		if (rule->soft || rule_meets(rule, n))
			continue;
		out->excluded = true;
		by_others |= !rule_is_pin(rule);
	}
	out->only_by_pin = out->excluded && !by_others;
}

/* For a service, the nodes of other groups are drained. But while its own group has no node for
 * them, the tasks that run in the former one go on. */
static int groups_judge(struct command_env *c, struct str login, const struct nodes *all,
                        struct rollout_node *nodes, struct err *e)
{
	struct account owner = { 0 };
	bool has_taker = false;

	if (!txn_has(c->t, STR(KEY_GROUPS)))
		return 0;
	if (txn_get(c->t, c->a, key_make(c->a, KEY_ACCOUNT, login), account_fields, &owner, e) < 0)
		return -1;
	for (size_t i = 0; i < all->n; i++)
		has_taker |= node_is_open_to(&all->v[i], &owner);
	for (size_t i = 0; i < all->n; i++)
		if (!group_suits(&all->v[i], &owner) &&
		    (has_taker || !group_has(node_present_group(&all->v[i]), &owner))) {
			nodes[i].drained = true;
			nodes[i].returns = false;
		}
	return 0;
}

static int nodes_judge(struct command_env *c, struct rollout *r, const struct container *template,
                       struct err *e)
{
	struct nodes all = { 0 };
	struct rollout_node *nodes;
	struct image_choice images;
	struct rules rules;
	bool runs_somewhere = false;

	if (nodes_list(c, &all, e) || constraints_of(c->a, template, &rules, e) ||
	    image_choice_load(c, template, &images, e))
		return -1;
	r->nodes = nodes = arena_new_n(c->a, struct rollout_node, all.n);
	r->node_count = all.n;
	for (size_t i = 0; i < all.n; i++) {
		const struct node *n = &all.v[i];

		nodes[i] = (struct rollout_node){
			.id = n->id,
			.lost = str_is(n->state, "lost"),
			.drained = node_is_leaving(n),
			.returns = !str_is(n->availability, "drain"),
		};
		constraints_judge(&rules, n, &nodes[i]);
		runs_somewhere = runs_somewhere ||
		                 (!nodes[i].excluded && image_choice_for(c, &images, n->id));
	}
	/* Otherwise a global service gets pending tasks, which say why. */
	for (size_t i = 0; runs_somewhere && mode_is_global(r->service->spec.mode) && i < all.n;
	     i++)
		nodes[i].excluded |= !image_choice_for(c, &images, nodes[i].id);
	return groups_judge(c, r->service->account, &all, nodes, e);
}

static int nodes_read(struct command_env *c, struct rollout *r, struct err *e)
{
	struct task_template template = { 0 };

	if (template_get(c, r->service, r->service->spec.template, &template, e) < 0)
		return -1;
	template.container.account = r->service->account;
	template.container.task.service = r->service->id;
	return nodes_judge(c, r, &template.container, e);
}

static bool takes_tasks(const struct rollout_node *n)
{
	return !n->lost && !n->drained && !n->excluded;
}

int global_task_count(struct command_env *c, const struct service_spec *spec,
                      const struct container *template, int64_t *count, struct err *e)
{
	struct rollout r = { .service = &(struct service){ .account = c->account, .spec = *spec } };

	if (nodes_judge(c, &r, template, e))
		return -1;
	*count = 0;
	for (size_t i = 0; i < r.node_count; i++)
		*count += takes_tasks(&r.nodes[i]);
	return 0;
}

int service_first_slot(struct command_env *c, struct service *s, struct task *t,
                       struct task_placement *out, struct err *e)
{
	bool global = mode_is_global(s->spec.mode);
	struct rollout r = { .service = s };

	if (global ? nodes_read(c, &r, e) : tasks_read(c, &r, e))
		return -1;
	for (size_t i = 0; i < r.node_count && !t->node.n; i++)
		if (takes_tasks(&r.nodes[i]))
			t->node = r.nodes[i].id;
	if (global && !t->node.n)
		return err_set(e, EBUSY, "no node that is up meets the constraints of service %.*s",
		               STR_ARG(s->spec.name));
	t->slot = s->spec.mode == MODE_REPLICATED;
	task_placement_of(c->a, &r, t, STR_NONE, out);
	out->copies.n = out->full.n = 0;
	return 0;
}

/* Volumes move, so what keeps a task on a drained node is found out in each round. One that has
 * moved for the sake of its own files is free again once it runs. */
static int anchors_read(struct command_env *c, struct rollout *r, struct err *e)
{
	struct strs drained = { 0 };

	for (size_t i = 0; i < r->node_count; i++)
		if (r->nodes[i].drained)
			strs_add(c->a, &drained, r->nodes[i].id);
	for (struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++) {
		bool may_have_moved = r->service->spec.compose && t->anchored && t->serving;
		bool leaves = strs_has(&drained, t->node);
		struct container ct = { 0 };
		struct reach reach;

		if (!t->container.n || !(leaves || may_have_moved))
			continue;
		if (container_load(c, t->container, &ct, e) ||
		    reach_read(command_state(c), &ct, REACH_ELSEWHERE, &reach, e))
			return -1;
		t->anchored =
			leaves ? reach.cost != REACH_FREE || task_keeps_files(command_state(c), &ct)
			       : !container_moves(&ct);
	}
	return 0;
}

/* The revision; 0: it does not drain. */
static int64_t draining_since(struct command_env *c, const struct task *t)
{
	if (!t->draining.ns || t->signalled)
		return 0;
	return number_get(c, key_make(c->a, KEY_TASK_DRAINING, t->account, t->service, t->id), 0);
}

static int releases_read(struct command_env *c, struct rollout *r, struct err *e)
{
	struct task_release *of = arena_new_n(c->a, struct task_release, r->node_count);
	bool *knows = arena_new_n(c->a, bool, r->node_count);

	for (size_t i = 0; i < r->node_count; i++) {
		knows[i] = group_knows_on(c, r->nodes[i].id, r->service->account);
		if (txn_get(c->t, c->a, key_make(c->a, KEY_TASK_RELEASE, r->nodes[i].id),
		            task_release_fields, &of[i], e) < 0)
			return -1;
	}
	for (struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++) {
		int64_t since = draining_since(c, t);

		for (size_t i = 0; since && i < r->node_count; i++)
			if (!knows[i] || task_is_released(&of[i], t->id, since))
				strs_add(c->a, &t->released_by, r->nodes[i].id);
	}
	return 0;
}

bool task_is_released_by_all(struct command_env *c, const struct task *t)
{
	int64_t since = draining_since(c, t);
	struct strs nodes = { 0 };

	if (since && txn_keys(c->t, c->a, STR(KEY_NODE "/"), SIZE_MAX, &nodes, NULL))
		return false;
	for (size_t i = 0; i < nodes.n; i++) {
		struct str id = str_drop(nodes.v[i], sizeof KEY_NODE);
		struct task_release of = { 0 };

		txn_get(c->t, c->a, key_make(c->a, KEY_TASK_RELEASE, id), task_release_fields, &of,
		        NULL);
		if (!task_is_released(&of, t->id, since) && !place_lost(c, id) &&
		    group_knows_on(c, id, t->account))
			return false;
	}
	return true;
}

/* A container repeats what the planner has decided for its task, which `was` otherwise. */
static int container_follow(struct command_env *c, const struct task *t, const struct task *was,
                            struct err *e)
{
	struct container ct = { 0 };

	if (!t->container.n || (t->serving == was->serving && t->dormant == was->dormant))
		return 0;
	if (container_load(c, t->container, &ct, e))
		return -1;
	ct.task.serving = t->serving;
	ct.task.dormant = t->dormant && ct.want != WANT_REMOVED;
	if (container_save(c, &ct, e))
		return -1;
	return t->serving == was->serving
	               ? 0
	               : event_container(c, &ct, t->serving ? "serving" : "draining", NULL, e);
}

/* Saves the encoding of the many tasks that a plan leaves alone. It may say no for equal ones. */
static bool is_untouched(const struct task *t, const struct task *was)
{
	return str_eq(str_make(t, sizeof *t), str_make(was, sizeof *was));
}

static int tasks_save(struct command_env *c, const struct rollout *r, const struct task *before,
                      struct err *e)
{
	for (size_t i = 0; i < r->tasks.n; i++) {
		struct task *t = &r->tasks.v[i];
		const struct task *was = t->id.n ? &before[i] : t;

		if (!t->id.n)
			t->id = alloc_service_id(c);
		else if (is_untouched(t, was))
			continue;
		if (task_save(c, t, e) || container_follow(c, t, was, e))
			return -1;
		/* The number of tasks was decided before this one came or went. */
		if (t->serving != was->serving && r->service->spec.scale.max &&
		    service_due(c, t->account, t->service, c->now_ns, e))
			return -1;
	}
	return 0;
}

static int stop(struct command_env *c, struct task *t, struct err *e)
{
	const struct container_stop stop = { .id = t->container };
	struct err why;

	t->signalled = true;
	if (task_save(c, t, e))
		return -1;
	if (command_nest(c, CMD_CONTAINER_STOP, container_stop_fields, &stop, NULL, &why) == 0 ||
	    why.code == EALREADY)
		return 0;
	return err_set(e, why.code, "%s", why.msg);
}

/* After a refusal, as for a volume whose home is down, it runs on as it is. */
static int restart(struct command_env *c, const struct task *t, struct err *e)
{
	const struct container_stop restart = { .id = t->container };
	struct err why;

	if (command_nest(c, CMD_CONTAINER_RESTART, container_stop_fields, &restart, NULL, &why) &&
	    (why.code == EINPROGRESS || c->t->broken))
		return err_set(e, why.code, "%s", why.msg);
	return 0;
}

int task_retire(struct command_env *c, struct task *t, struct container *ct, struct err *e)
{
	t->retired = true;
	t->paid_until.ns = ledger_paid_until(c, ct->id);
	t->endpoints.n = 0;
	for (size_t i = 0; i < ct->endpoints.n; i++)
		if (free_address(c, &ct->endpoints.v[i], ct->id, e))
			return -1;
	if (task_save(c, t, e) || own_address_release(c, ct, e) || place_book(c, ct, -1, e) ||
	    ledger_container_removed(c, ct, e))
		return -1;
	ct->endpoints.n = 0;
	ct->own = (struct own_address){ 0 };
	ct->task.retired = true;
	return container_save(c, ct, e);
}

/* In an account with limits, a task that has failed keeps its room through the restart delay. Any
 * task that waits for room would take it otherwise. The planner asks again when the delay is over,
 * in the round that starts the replacement. */
static bool keeps_room(struct command_env *c, const struct rollout *r, const struct task *t)
{
	struct account account = { 0 };

	if (t->goal == GOAL_REMOVE ||
	    account_get(c, t->account, &account, &(struct err){ 0 }) < 0 ||
	    !limits_any(&account.limits))
		return false;
	for (const struct task *next = r->tasks.v; next < r->tasks.v + r->tasks.n; next++)
		if (next->slot == t->slot && (!next->node.n || str_eq(next->node, t->node)) &&
		    next->state == TASK_PENDING && next->goal == GOAL_RUN && next->attempt &&
		    !next->refusals && next->not_before.ns > c->now_ns)
			return true;
	return false;
}

static int step_take(struct command_env *c, const struct rollout *r,
                     const struct rollout_step *step, struct err *e)
{
	struct task *t = &r->tasks.v[step->task];
	struct container ct = { 0 };

	if (step->kind == STEP_LAUNCH)
		return task_launch(c, r, step, e);
	if (step->kind == STEP_STOP)
		return stop(c, t, e);
	if (step->kind == STEP_RESTART)
		return restart(c, t, e);
	if (step->kind == STEP_DROP)
		return txn_del(c->t, task_key(c->a, t->account, t->service, t->id), e);
	if (container_load(c, t->container, &ct, e))
		return -1;
	if (step->kind == STEP_RETIRE && task_keeps_files(command_state(c), &ct))
		return 0;
	if (step->kind == STEP_RETIRE)
		return keeps_room(c, r, t) ? 0 : task_retire(c, t, &ct, e);
	return ct.want == WANT_REMOVED && !place_lost(c, ct.node) ? 0 : task_abandon(c, &ct, e);
}

static int steps_take(struct command_env *c, const struct rollout *r, struct err *e)
{
	size_t until = txn_set(c->t).n + ROUND_BYTES, launches = 0;

	for (size_t i = 0; i < r->step_count; i++) {
		launches += r->steps[i].kind == STEP_LAUNCH;
		if (launches > LAUNCHES_MAX || txn_set(c->t).n > until)
			return service_due(c, r->service->account, r->service->id, c->now_ns, e);
		if (step_take(c, r, &r->steps[i], e))
			return -1;
	}
	return 0;
}

static int templates_prune(struct command_env *c, const struct rollout *r, struct err *e)
{
	const struct service *s = r->service;
	struct str prefix = key_prefix(c->a, KEY_TASK_TEMPLATE, s->account, s->id);
	struct strs keys;

	if (txn_keys(c->t, c->a, prefix, SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct str hash = str_drop(keys.v[i], prefix.n);
		bool used = str_eq(hash, s->spec.template) || str_eq(hash, s->previous.template);

		for (size_t k = 0; !used && k < r->tasks.n; k++)
			used = str_eq(hash, r->tasks.v[k].template);
		if (!used && (txn_del(c->t, keys.v[i], e) ||
		              (template_has_secrets(hash) && secrets_collect(c, e))))
			return -1;
	}
	return 0;
}

int service_advance(struct command_env *c, struct service *s, struct err *e)
{
	struct rollout r = { .service = s, .now_ns = c->now_ns };
	int64_t state = s->status.state;
	struct task *before;
	struct rerun_round rerun;
	struct strs left;

	if (rerun_round_begin(c, s, &rerun, e))
		return -1;
	if (tasks_read(c, &r, e) || nodes_read(c, &r, e) || releases_read(c, &r, e))
		return -1;
	before = arena_new_n(c->a, struct task, r.tasks.n);
	for (size_t i = 0; i < r.tasks.n; i++)
		before[i] = r.tasks.v[i];
	r.suspended = account_is_suspended(c, s->account);
	if (anchors_read(c, &r, e) || service_scale(c, &r, e) || stop_order_follow(c, &r, e))
		return -1;
	rollout_plan(c->a, &r);
	if (s->spec.scale.max && s->status.state != state) /* its idle time may begin */
		r.due_ns = c->now_ns;
	if (rerun_round_end(c, &r, &rerun, e))
		return -1;
	if ((s->stop_phase != STOP_WAITS && service_rebalance(c, &r, e)) ||
	    door_service_follow(c, &r, e))
		return -1;
	if (txn_put(c->t, service_key(c->a, s->account, s->id), service_fields, s, e) ||
	    (s->status.state != state && !s->removed && service_event(c, s, "update", e)) ||
	    service_due(c, s->account, s->id, r.due_ns, e) || tasks_save(c, &r, before, e) ||
	    service_endpoint_follow(c, &r, e) || streams_follow(c, &r, e) || steps_take(c, &r, e) ||
	    templates_prune(c, &r, e) ||
	    txn_keys(c->t, c->a, key_prefix(c->a, KEY_TASK, s->account, s->id), 1, &left, e))
		return -1;
	return s->removed && !left.n && s->stop_phase != STOP_WAITS ? service_forget(c, s, e) : 0;
}
