#include "store/node/forecast.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "model/container/reach.h"
#include "model/node/shutdown.h"
#include "sched/job_run.h"
#include "sched/limits.h"
#include "store/books.h"
#include "store/node/failover.h"
#include "store/service/task.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/migration.h"
#include "store/volume/restore.h"

#include <errno.h>

#define CLOSED_NODES_MAX 4 /* that are tried as a remedy */

/* --- restarts --- */

/* The leader counts an account's holdings bit by bit, between other commands. */
static int books_open(struct command_env *c, struct err *e)
{
	struct account owner = { 0 };
	struct limits held;

	if (account_get(c, c->account, &owner, e) < 0)
		return -1;
	while (limits_any(&owner.limits) && books_read(c->t, c->account, &held, e))
		if (e->code != EINPROGRESS)
			return -1;
	return 0;
}

static bool node_is_there(struct command_env *c, struct str id)
{
	struct node n = { 0 };

	return node_get(c, id, &n, NULL) == 1 && !node_is_away(&n);
}

/* `r` has room for one more task. `t` has no container if it only stands for its slot. */
static int successor_try(struct command_env *c, struct rollout r, const struct task *t,
                         struct str *obstacle, struct err *e)
{
	const struct rollout_step launch = { .kind = STEP_LAUNCH,
		                             .task = r.tasks.n,
		                             .may_start = !t->container.n,
		                             .replaces = t->container };
	struct task *next = &r.tasks.v[r.tasks.n++];
	struct txn_mark mark = txn_mark(c->t);
	auto_arena scratch = ARENA_INIT;
	struct command_env inner = *c;

	inner.a = &scratch;
	*next = (struct task){ .id = alloc_service_id(&inner),
		               .service = r.service->id,
		               .account = r.service->account,
		               .serial = r.service->serial + 1,
		               .slot = t->slot,
		               .node = mode_is_global(r.service->spec.mode) ? t->node : STR_NONE,
		               .template = t->template };
	if (task_launch(&inner, &r, &launch, e))
		return -1;
	*obstacle = arena_str(c->a, next->error);
	return txn_undo(c->t, mark, e);
}

/* Tasks that no data ties to their nodes are alike, so one of them stands for all. */
static int successors_try(struct command_env *c, const struct rollout *r, struct str *obstacle,
                          struct err *e)
{
	bool tried_a_free_one = false;

	for (const struct task *t = r->tasks.v; t < r->tasks.v + r->tasks.n && !obstacle->n; t++) {
		if (!t->serving || (!t->anchored && tried_a_free_one) || !node_is_there(c, t->node))
			continue;
		tried_a_free_one |= !t->anchored;
		if (successor_try(c, *r, t, obstacle, e))
			return -1;
	}
	return 0;
}

int forecast_restart(struct trial *t, struct arena *a, const struct service *s,
                     struct str *obstacle, struct err *e)
{
	struct command_env c = trial_env(t, a, s->account);
	struct service copy = *s;
	struct rollout r = { .service = &copy, .now_ns = c.now_ns };
	struct task first = { .slot = s->spec.mode == MODE_REPLICATED,
		              .template = s->spec.template };
	bool sleeps = s->spec.scale.max && !s->spec.replicas;
	bool awaits_run = job_is_between_runs(s) && s->spec.replicas;

	*obstacle = STR_NONE;
	if (trial_rewind(t, e) || books_open(&c, e) ||
	    record_list(&c, key_prefix(a, KEY_TASK, s->account, s->id), task_fields,
	                sizeof(struct task), &r.tasks, e))
		return -1;
	r.tasks.v = arena_more(a, r.tasks.v, r.tasks.n, sizeof *r.tasks.v);
	if (sleeps || awaits_run)
		return successor_try(&c, r, &first, obstacle, e);
	if (s->spec.restart.condition == RESTART_NONE)
		return 0;
	return successors_try(&c, &r, obstacle, e);
}

/* --- removing a node --- */

int forecast_node_removal(struct trial *t, struct arena *a, const struct node_update *q,
                          struct str asked, struct err *e)
{
	struct command_env c = trial_env(t, a, STR(OPERATOR_ACCOUNT));

	c.node = asked;
	c.operator_ = true;
	return trial_rewind(t, e)
	               ?: command_nest(&c, CMD_NODE_REMOVE, node_update_fields, q, NULL, e);
}

int forecast_reschedule(struct trial *t, const struct container *ct, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct command_env c = trial_env(t, &scratch, ct->account);
	struct txn_mark mark;

	if (books_open(&c, e))
		return -1;
	mark = txn_mark(c.t);
	if (failover_reschedule(&c, ct, e) == 0)
		return 0;
	txn_undo(c.t, mark, NULL);
	return -1;
}

static bool needs_other_node(struct command_env *c, const struct container *ct)
{
	struct service s = { 0 };

	if (!ct->task.id.n)
		return ct->want != WANT_REMOVED;
	txn_get(c->t, c->a, service_key(c->a, ct->account, ct->task.service), service_fields, &s,
	        NULL);
	return ct->want == WANT_RUNNING && !mode_is_global(s.spec.mode) &&
	       !mode_is_job(s.spec.mode);
}

/* Books the group that would move with the container, and notes its members in `placed`. What
 * cannot move for another reason than room is left to the drain, which names it. */
static int group_book(struct command_env *c, const struct container *ct, struct map *placed,
                      struct err *e)
{
	struct migration m = { .account = ct->account,
		               .container = ct->id,
		               .name = ct->name,
		               .source = ct->node,
		               .handover = true };

	if (group_collect(c, &m, e))
		return 0;
	if (books_open(c, e) || group_choose_target(c, &m, e))
		return e->code == ENOSPC ? -1 : 0;
	for (const struct pair *it = m.containers.v; it < m.containers.v + m.containers.n; it++) {
		struct container member = { 0 };

		if (!str_eq(it->val, m.source) || map_put(placed, it->key, c))
			continue;
		if (container_load(c, it->key, &member, e))
			return -1;
		member.node = m.target;
		if (place_book(c, &member, 1, e))
			return -1;
	}
	return 0;
}

int forecast_evacuation(struct trial *t, struct arena *a, const struct node *n,
                        struct str *obstacle, struct err *e)
{
	struct command_env c = trial_env(t, a, STR(OPERATOR_ACCOUNT));
	auto_map placed = { 0 };
	struct containers all;

	*obstacle = STR("");
	if (trial_rewind(t, e) || containers_on(&c, n->id, &all, e))
		return -1;
	for (const struct container *ct = all.v; ct < all.v + all.n && !obstacle->n; ct++) {
		auto_arena scratch = ARENA_INIT;
		struct command_env owner = trial_env(t, &scratch, ct->account);
		struct err why;

		if (!map_get(&placed, ct->id) && needs_other_node(&owner, ct) &&
		    group_book(&owner, ct, &placed, &why))
			*obstacle =
				arena_printf(a, "account %.*s: %s", STR_ARG(ct->account), why.msg);
	}
	return 0;
}

int forecast_command(struct trial *t, struct arena *a, struct str account, int cmd,
                     const struct field *f, const void *in, struct err *e)
{
	struct command_env c = trial_env(t, a, account);

	return trial_rewind(t, e) ?: command_nest(&c, cmd, f, in, NULL, e);
}

/* --- failovers --- */

/* These two return 0 if the volume has failed over, and otherwise -1 with the refusal. */

static int restore_try(struct command_env *c, const struct volume *v, struct err *why)
{
	const struct volume_restore q = { .volume = v->name, .source = v->node, .failover = true };
	struct volume_restore r = { 0 };
	struct restore_step step = { .volume = v->name, .action = STR("switch") };
	struct command_env target = *c;
	struct volume now = { 0 };
	struct str result;

	if (volume_load(c, v->name, &now, why) == 0 && !str_eq(now.node, v->node))
		return 0; /* with its project */
	if (command_nest(c, CMD_RESTORE_BEGIN, volume_restore_fields, &q, &result, why) ||
	    rec_decode(c->a, result, volume_restore_fields, &r, why))
		return -1;
	if (!restore_is_running(&r))
		return err_set(why, EBUSY, "%.*s", STR_ARG(r.error));
	if (r.set.n)
		return failover_set_switch(c, &r, why);
	step.id = r.id;
	target.node = r.target;
	target.server = 1; /* so that it may also speak for a worker */
	return command_nest(&target, CMD_RESTORE_STEP, restore_step_fields, &step, NULL, why);
}

static int promotion_try(struct command_env *c, const struct volume *v, struct err *why)
{
	struct drbd_volume_step q;
	struct drbd_volume m;

	/* A volume with only one current copy has a problem of its own. */
	if (drbd_volume_load(c, v->account, v->name, &m, why) != 1 || !m.in_sync)
		return 0;
	q = drbd_volume_step_of(&m, DRBD_VOLUME_PROMOTE);
	q.lease_over = true;
	if (command_nest(c, CMD_DRBD_VOLUME_PROMOTE, drbd_volume_step_fields, &q, NULL, why) ||
	    drbd_volume_load(c, v->account, v->name, &m, why) < 0)
		return -1;
	return m.stuck.n ? err_set(why, EBUSY, "%.*s", STR_ARG(m.stuck)) : 0;
}

static int failover_try(struct command_env *c, const struct volume *v, struct err *why)
{
	auto_arena scratch = ARENA_INIT;
	struct command_env inner = *c;

	inner.a = &scratch;
	if (volume_has_two_copies(&v->options))
		return promotion_try(&inner, v, why);
	return restore_try(&inner, v, why);
}

static int node_put(struct command_env *c, const struct node *n, struct err *e)
{
	if (txn_put(c->t, key_make(c->a, KEY_NODE, n->id), node_fields, n, e))
		return -1;
	return place_node_changed(c, n, e);
}

/* Returns 1 if the volume would fail over once that node is up and active, 0 if not, or -1. */
static int opening_helps(struct command_env *c, struct node n, const struct volume *v,
                         struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	struct err why;
	bool helps;

	n.state = STR("up");
	n.availability = STR("active");
	n.shutdown = false;
	if (node_put(c, &n, e))
		return -1;
	helps = failover_try(c, v, &why) == 0;
	return txn_undo(c->t, mark, e) ? -1 : helps;
}

static int remedy_find(struct command_env *c, const struct nodes *nodes, const struct volume *v,
                       struct str *remedy, struct err *e)
{
	size_t tried = 0;

	for (const struct node *n = nodes->v; n < nodes->v + nodes->n; n++) {
		int helps;

		if (str_eq(n->id, v->node) || (!node_is_away(n) && !node_is_leaving(n)) ||
		    tried++ >= CLOSED_NODES_MAX)
			continue;
		helps = opening_helps(c, *n, v, e);
		if (helps < 0)
			return -1;
		if (!helps)
			continue;
		if (node_is_away(n))
			*remedy = arena_printf(c->a, "bring node %.*s back", STR_ARG(n->name));
		else
			*remedy = arena_printf(
				c->a,
				"an operator can end a drain with `triton node activate %.*s`",
				STR_ARG(n->name));
		return 0;
	}
	if (volume_has_two_copies(&v->options))
		*remedy = STR("make room on its standby, or ask for less in its containers");
	else
		*remedy = arena_printf(c->a,
		                       "give its containers another node to run on, or do without "
		                       "failover: `triton volume set %.*s failover=off`",
		                       STR_ARG(v->name));
	return 0;
}

/* A failover that succeeds stays in the trial, and takes its room from those that follow. */
static int failover_foresee(struct command_env *c, const struct nodes *nodes,
                            struct failover_forecast *f, struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	struct str remedy;
	struct err why;

	if (failover_try(c, &f->volume, &why) == 0)
		return 0;
	if (txn_undo(c->t, mark, e))
		return -1;
	f->unwanted = strcmp(why.msg, RESTORE_UNWANTED) == 0;
	if (f->unwanted)
		return 0;
	if (remedy_find(c, nodes, &f->volume, &remedy, e))
		return -1;
	f->obstacle = arena_printf(c->a, "%s; %.*s", why.msg, STR_ARG(remedy));
	return 0;
}

/* A node's mark of absence only lasts until it has been heard again. */
static int home_lose(struct command_env *c, struct str id, struct err *e)
{
	struct node home = { 0 };

	if (node_get(c, id, &home, e) < 0 || txn_del(c->t, key_make(c->a, KEY_ABSENCE, id), e))
		return -1;
	home.state = STR("lost");
	return node_put(c, &home, e);
}

int forecast_failovers(struct trial *t, struct arena *a, struct failover_forecasts *all,
                       int64_t work_max, struct err *e)
{
	struct command_env c = trial_env(t, a, all->v[0].volume.account);
	struct nodes nodes = { 0 };

	if (trial_rewind(t, e) || nodes_list(&c, &nodes, e) ||
	    home_lose(&c, all->v[0].volume.node, e))
		return -1;
	for (size_t i = 0; i < all->n; i++) {
		if (trial_work(t) > work_max)
			return err_set(e, E2BIG,
			               "the account has too many containers and volumes; divide it "
			               "into several");
		if (failover_foresee(&c, &nodes, &all->v[i], e))
			return -1;
	}
	return 0;
}
