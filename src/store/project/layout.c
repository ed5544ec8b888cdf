#include "store/project/layout.h"

#include "base/find.h"
#include "codec/rec.h"
#include "model/container/reach.h"
#include "model/service/placeholder.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"
#include "model/volume/share.h"
#include "sched/place.h"
#include "sched/rules.h"
#include "store/container/booking.h"
#include "store/project/gather.h"
#include "store/project/places.h"
#include "store/project/project.h"
#include "store/service/task.h"
#include "store/volume/migration.h"

#include <errno.h>
#include <sys/param.h>

#define CANDIDATES_MAX 8       /* nodes that are tried as the home */
#define REPLICAS_MAX   64      /* of one service that are placed */
#define WORK_MAX       2000000 /* records, about a second; then no further node is tried */

/* One way in which the deploy could go. */
struct outcome {
	struct project_layout layout;
	struct served_volumes served;
	size_t unplaced;   /* tasks that no node takes */
	struct strs nodes; /* the homes of volumes that are not shared */
};

struct pass {
	struct command_env *c;
	const struct layout_request *q;
	const struct stack_members *present;
	struct project_layout plan; /* as placement sees it */
	struct str proposed;        /* for each volume that has no home */
	struct outcome out;
};

/* --- one task --- */

static int plan_write(struct pass *p, struct err *e)
{
	struct command_env *c = p->c;
	struct project_record record;

	if (project_get(command_state(c), c->account, p->q->project, &record, e) < 0)
		return -1;
	record.account = c->account;
	record.name = p->q->project;
	record.has_volume |= p->q->has_binds;
	record.lock_holder = STR("trial");
	record.lock_renewed.ns = c->now_ns;
	record.layout = p->plan;
	record.layout.is_made = true;
	return txn_put(c->t, project_key(c->a, c->account, record.name), project_record_fields,
	               &record, e);
}

/* Returns whether the mount is of a named volume that has a home, or will get one. */
static bool volume_find(struct command_env *c, const struct mount_point *m, struct volume *v)
{
	struct err absent;

	*v = (struct volume){ 0 };
	if (!str_is(m->type, "volume") || !m->name.n)
		return false;
	if (volume_load(c, m->name, v, &absent))
		*v = (struct volume){ m->name, c->account, .driver = m->driver, .labels = m->labels,
			              .options = m->options };
	return !volume_is_nfs(&v->options) && !volume_has_node_scope(&v->options);
}

static struct str name_of(struct command_env *c, struct str node)
{
	struct node n = { 0 };

	node_get(c, node, &n, &(struct err){ 0 });
	return n.name;
}

static void served_note(struct pass *p, struct str service, const struct volume *v, struct str node)
{
	struct served_volumes *all = &p->out.served;

	for (const struct served_volume *it = all->v; it < all->v + all->n; it++)
		if (str_eq(it->service, service) && str_eq(it->volume, v->name))
			return;
	ARENA_APPEND(p->c->a, all,
	             (struct served_volume){ service, v->name, name_of(p->c, v->node),
	                                     name_of(p->c, node) });
}

/* Gives the volumes of a task that has its node their homes. Returns 1 if it has any, 0, or -1. */
static int volumes_settle(struct pass *p, const struct service_spec *spec,
                          const struct container *ct, struct err *e)
{
	struct arena *a = p->c->a;
	bool has_data = false;
	struct volume v;

	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		if (!volume_find(p->c, m, &v) || (mount_in_tree(m) && !m->rw))
			continue;
		if (!v.node.n) {
			v.node = ct->node;
			if (volume_save(p->c, &v, e))
				return -1;
		}
		if (!str_eq(v.node, ct->node) && !mount_is_shared(m, v.driver))
			served_note(p, spec->name, &v, ct->node);
		if (mode_is_global(spec->mode))
			continue;
		has_data = true;
		pairs_set(a, &p->out.layout.homes, v.name, v.node);
		if (!mount_is_shared(m, v.driver) && !strs_has(&p->out.nodes, v.node))
			strs_add(a, &p->out.nodes, v.node);
	}
	return has_data;
}

static int64_t memory_of(const struct container *ct)
{
	struct place_need need = place_need_of(ct);

	return ct->task.retired ? 0 : need.size.memory / (need.elastic ? PLACE_ELASTIC : 1);
}

/* While the homes are being chosen, placement learns of each as it is decided. */
static int homes_propose(struct pass *p, const struct container *ct, struct err *e)
{
	struct volume v;

	for (size_t i = 0; i < p->out.layout.homes.n; i++)
		pairs_set(p->c->a, &p->plan.homes, p->out.layout.homes.v[i].key,
		          p->out.layout.homes.v[i].val);
	for (size_t i = 0; p->proposed.n && i < ct->mounts.n; i++)
		if (volume_find(p->c, &ct->mounts.v[i], &v) && !v.node.n)
			pairs_set(p->c->a, &p->plan.homes, v.name, p->proposed);
	return plan_write(p, e);
}

static int container_make(struct pass *p, const struct layout_service *it, const struct rollout *r,
                          const struct task *t, struct container *ct, struct err *e)
{
	struct command_env *c = p->c;
	struct placeholder_values values;
	struct node n = { 0 };

	if (t->node.n && node_get(c, t->node, &n, e) < 0)
		return -1;
	values = placeholder_values_of(c->a, r->service, t, &n);
	rec_copy(c->a, container_fields, ct, &it->template);
	ct->account = c->account;
	ct->task = (struct container_task){ .service = t->service, .id = t->id };
	for (struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		m->name = placeholders_expand(c->a, m->name, &values);
	return project_binds_route(c, &ct->mounts, e) < 0 ? -1 : task_pins_lift(c, r, t, ct, e);
}

/* A job gives its room back before the services that wait for it start. */
static int task_place(struct pass *p, const struct layout_service *it, const struct rollout *r,
                      const struct task *t, struct task_placement *placement, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct command_env *c = p->c, inner = *c;
	struct container ct = { 0 };
	size_t there = 1;
	struct err why;
	int has_data;

	inner.a = &scratch;
	inner.placement = placement;
	placement->node = t->node;
	if (container_make(p, it, r, t, &ct, e) || (!p->plan.is_made && homes_propose(p, &ct, e)))
		return -1;
	if (container_resources(c, &ct, &ct.resources, &why) || booking_place(&inner, &ct, &why)) {
		p->out.unplaced += !t->node.n;
		return 0;
	}
	rec_copy(c->a, container_fields, &ct, &ct);
	if ((has_data = volumes_settle(p, &it->spec, &ct, e)) < 0)
		return -1;
	if (mode_is_job(it->spec.mode))
		return 0;
	for (size_t i = 0; i < placement->copies.n; i++)
		there += str_eq(placement->copies.v[i], ct.node);
	strs_add(c->a, &placement->copies, ct.node);
	if ((int64_t)there == it->spec.max_per_node)
		strs_add(c->a, &placement->full, ct.node);
	ct.booking.released = false;
	p->out.layout.memory += has_data ? memory_of(&ct) : 0;
	return place_book(c, &ct, 1, e);
}

/* --- one service --- */

/* They stay where they are, or give their room to their successors. */
static int present_tasks_note(struct pass *p, const struct layout_service *it,
                              const struct rollout *r, struct err *e)
{
	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n; t++) {
		struct container ct = { 0 };
		struct err gone;

		if (!t->container.n || task_has_ended(t) ||
		    container_load(p->c, t->container, &ct, &gone))
			continue;
		if (it->stays ? volumes_settle(p, &it->spec, &ct, e) < 0
		              : place_book(p->c, &ct, -1, e))
			return -1;
		if (!it->stays && FIND_BY(&ct.mounts, type, STR("volume")))
			p->out.layout.memory -= memory_of(&ct);
	}
	return 0;
}

static int service_place(struct pass *p, const struct layout_service *it, struct err *e)
{
	const struct stack_member *present = FIND_BY(p->present, service.spec.name, it->spec.name);
	bool is_job = mode_is_job(it->spec.mode), is_global = mode_is_global(it->spec.mode);
	struct command_env *c = p->c;
	struct service s = { .id = present ? present->service.id : it->spec.name,
		             .account = c->account,
		             .spec = it->spec };
	struct rollout r = { .service = &s, .now_ns = c->now_ns };
	struct task_placement placement = { 0 };
	struct nodes nodes = { 0 };
	size_t count = is_job ? 1 : (size_t)MIN(MAX(it->spec.replicas, 1), REPLICAS_MAX);

	if ((present && record_list(c, key_prefix(c->a, KEY_TASK, c->account, s.id), task_fields,
	                            sizeof *r.tasks.v, &r.tasks, e)) ||
	    present_tasks_note(p, it, &r, e) || (is_global && nodes_list(c, &nodes, e)))
		return -1;
	if (is_global)
		count = MIN(nodes.n, REPLICAS_MAX);
	for (size_t i = 0; i < count && !it->stays; i++) {
		const struct task t = { .id = STR("planned"),
			                .service = s.id,
			                .account = c->account,
			                .slot = is_global ? 0 : (int64_t)i + !is_job,
			                .node = is_global ? nodes.v[i].id : STR_NONE };

		if (task_place(p, it, &r, &t, &placement, e))
			return -1;
	}
	return 0;
}

/* --- the two passes --- */

enum turn { TURN_TIED, TURN_FREE, TURN_JOB, TURN_NEVER };

/* Those that have the least choice of a node come first, and the others follow their volumes. */
static enum turn turn_of(struct pass *p, const struct layout_service *it)
{
	bool is_tied = it->stays || pairs_get(&it->template.config.labels, STR(LABEL_CONSTRAINTS));
	struct container ct = { 0 };
	bool has_data = false;
	struct volume v;

	rec_copy(p->c->a, container_fields, &ct, &it->template);
	project_binds_route(p->c, &ct.mounts, &(struct err){ 0 });
	for (const struct mount_point *m = ct.mounts.v; m < ct.mounts.v + ct.mounts.n; m++) {
		if (!volume_find(p->c, m, &v))
			continue;
		has_data = true;
		is_tied |= v.node.n && !mount_is_shared(m, v.driver);
	}
	if (!has_data)
		return TURN_NEVER;
	return is_tied ? TURN_TIED : mode_is_job(it->spec.mode) ? TURN_JOB : TURN_FREE;
}

static int homes_choose(struct pass *p, struct err *e)
{
	const struct layout_request *q = p->q;
	enum turn *turns = arena_new_n(p->c->a, enum turn, q->services.n);

	if (plan_write(p, e))
		return -1;
	for (size_t i = 0; i < q->services.n; i++)
		turns[i] = turn_of(p, &q->services.v[i]);
	for (enum turn turn = TURN_TIED; turn < TURN_NEVER; turn++)
		for (size_t i = 0; i < q->services.n; i++)
			if (turns[i] == turn && service_place(p, &q->services.v[i], e))
				return -1;
	return 0;
}

/* The bound data, and all volumes of a copy, get their files before any service starts. */
static int deploy_play(struct pass *p, struct err *e)
{
	struct command_env *c = p->c;

	if (plan_write(p, e))
		return -1;
	for (const struct pair *it = p->plan.homes.v; it < p->plan.homes.v + p->plan.homes.n;
	     it++) {
		const struct volume v = { it->key, c->account, .node = it->val };

		if ((p->q->copy_of.n || volume_name_project(v.name).n) &&
		    !txn_has(c->t, key_make(c->a, KEY_VOLUME, c->account, v.name)) &&
		    volume_save(c, &v, e))
			return -1;
	}
	for (size_t i = 0; i < p->q->services.n; i++)
		if (service_place(p, &p->q->services.v[i], e))
			return -1;
	return 0;
}

/* With `node` empty, placement chooses as it would for Compose. */
static int outcome_of(const struct pass *start, struct str node, struct outcome *out, struct err *e)
{
	struct pass choice = *start, play = *start;
	struct txn *t = start->c->t;
	struct txn_mark mark = txn_mark(t);

	choice.proposed = node;
	if (homes_choose(&choice, e) || txn_undo(t, mark, e))
		return -1;
	play.plan = choice.out.layout;
	play.plan.memory = MAX(play.plan.memory, 0);
	play.plan.is_made = true;
	if (deploy_play(&play, e))
		return -1;
	*out = play.out;
	out->layout = play.plan;
	return txn_undo(t, mark, e);
}

/* --- the best outcome --- */

static bool is_whole(const struct outcome *o)
{
	return !o->unplaced && !o->served.n && o->nodes.n <= 1;
}

static bool is_better(const struct outcome *o, const struct outcome *than)
{
	if (o->unplaced != than->unplaced)
		return o->unplaced < than->unplaced;
	return o->served.n != than->served.n ? o->served.n < than->served.n
	                                     : o->nodes.n < than->nodes.n;
}

static int nodes_of(struct command_env *c, struct str project, struct strs *out, struct err *e)
{
	struct project_sites all;

	if (project_sites_read(c, c->account, &all, e))
		return -1;
	*out = project_nodes(c->a, &all, &(struct strs){ &project, 1 }, BOND_FIRM);
	return 0;
}

/* A copy stays beside its source if it can, since the same constraints hold there. */
static int best_find(struct trial *t, const struct pass *start, struct outcome *best, struct err *e)
{
	struct strs nodes = { 0 };

	if (start->q->copy_of.n && nodes_of(start->c, start->q->copy_of, &nodes, e))
		return -1;
	strs_add(start->c->a, &nodes, STR(""));
	if (roomy_nodes_add(start->c, &nodes, nodes.n + CANDIDATES_MAX, e) ||
	    outcome_of(start, nodes.v[0], best, e))
		return -1;
	for (size_t i = 1; i < nodes.n && !is_whole(best) && trial_work(t) < WORK_MAX; i++) {
		struct outcome other;

		if (outcome_of(start, nodes.v[i], &other, e))
			return -1;
		if (is_better(&other, best))
			*best = other;
	}
	return 0;
}

static int remedy_find(struct trial *t, const struct pass *start, struct str *name, struct err *e)
{
	struct command_env *c = start->c;
	struct strs nodes;

	if (nodes_of(c, start->q->project, &nodes, e) ||
	    (nodes.n && roomy_nodes_add(c, &nodes, CANDIDATES_MAX, e)))
		return -1;
	for (size_t i = 0; i < nodes.n && !name->n && trial_work(t) < WORK_MAX; i++) {
		struct txn_mark mark = txn_mark(c->t);
		struct outcome then;
		struct err refusal;

		if (gathering_rehearse(c, start->q->project, nodes.v[i], &refusal) == 0) {
			if (outcome_of(start, nodes.v[i], &then, e))
				return -1;
			if (is_whole(&then))
				*name = name_of(c, nodes.v[i]);
		}
		if (txn_undo(c->t, mark, e))
			return -1;
	}
	return 0;
}

int layout_foresee(struct trial *t, struct arena *a, const struct layout_request *q,
                   struct layout_forecast *out, struct err *e)
{
	struct command_env c = trial_env(t, a, q->account);
	struct stack_members present;
	const struct pass start = { &c, q, .present = &present };
	struct outcome best;

	if (trial_rewind(t, e) ||
	    stack_members_read(command_state(&c), q->account, q->project, &present, e) ||
	    best_find(t, &start, &best, e))
		return -1;
	*out = (struct layout_forecast){ best.layout, .served = best.served };
	return best.served.n ? remedy_find(t, &start, &out->gather_on, e) : 0;
}

/* --- the command --- */

COMMAND(cmd_project_layout)
{
	const struct project_layout_set *q = in;
	struct project_record p;

	if (project_load_locked(c, q->project, q->holder, &p, e))
		return -1;
	p.layout = q->layout;
	return project_save(c, &p, e);
}

struct str project_planned_home(struct command_env *c, const struct project_record *p,
                                struct str volume)
{
	const struct str *node = pairs_get(&p->layout.homes, volume);
	struct err closed;

	return node && node_check_open(c, *node, &(struct str){ 0 }, &closed) == 0 ? *node
	                                                                           : STR_NONE;
}
