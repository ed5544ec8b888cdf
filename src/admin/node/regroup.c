/* POST /triton/v1/nodes/{node}/group and /triton/v1/accounts/{login}/group. The request may be
 * repeated: each does one round of the work, as the thread does, and reports what is left. */
#include "admin/node/regroup.h"

#include "admin/account/accounts.h"
#include "admin/admin.h"
#include "admin/node/evacuate.h"
#include "api/node/group_copies.h"
#include "api/node/group_strays.h"
#include "api/volume/migrations.h"
#include "base/clock.h"
#include "base/find.h"
#include "base/log.h"
#include "base/version.h"
#include "store/view_records.h"

#include <errno.h>
#include <pthread.h>

#define REST_MS   1000 /* between the thread's rounds */
#define NAMED_MAX 20   /* strays in a plan */

static const char *const kind_names[STRAY_KINDS] = {
	[STRAY_CONTAINER] = "container",       [STRAY_VOLUME] = "volume",
	[STRAY_STANDBY] = "standby of volume", [STRAY_SECOND_COPY] = "second copy of volume",
	[STRAY_REMOVED] = "removed volume",    [STRAY_OLD_COPY] = "old copy of move",
};

/* --- one round --- */

struct round {
	struct group_survey s;
	struct evacuation moves;
	int64_t copies_due;
};

/* The scheduler reviews standbys, and the planner replaces tasks. */
static void leftover_clear(struct req *r, const struct stray *it)
{
	struct principal *caller = r->principal, owner = *caller;
	struct err ignored; /* the next round tries again */

	owner.login = it->owner->login;
	r->principal = &owner;
	if (it->kind == STRAY_OLD_COPY && !it->unchecked)
		api_migration_act(r, &(struct migration){ .id = it->name }, STR("finalize"),
		                  &ignored);
	if (it->kind == STRAY_SECOND_COPY)
		api_command(r, CMD_DRBD_VOLUME_REGROUP, by_name_fields,
		            &(struct by_name){ it->name }, NULL, NULL, &ignored);
	r->principal = caller;
}

static int settle(struct req *r, int cmd, struct str id, struct str group, struct err *e)
{
	const struct group_change q = { id, group_name(group), .settles = true };

	return api_command(r, cmd, group_change_fields, &q, NULL, NULL, e);
}

/* No new work comes to a node that does not take it, so what is absent from the survey stays so. */
static int changes_settle(struct req *r, struct group_survey *s, struct err *e)
{
	for (struct node *n = s->nodes.v; n < s->nodes.v + s->nodes.n; n++)
		if (n->former_group.n && !group_change_is_held_up(s, n, NULL) &&
		    settle(r, CMD_NODE_GROUP, n->id, n->group, e))
			return -1;
	for (struct account *a = s->accounts.v; a < s->accounts.v + s->accounts.n; a++)
		if (a->former_group.n && !group_change_is_held_up(s, NULL, a) &&
		    settle(r, CMD_ACCOUNT_GROUP, a->login, a->group, e))
			return -1;
	return 0;
}

static int round_do(struct req *r, struct round *x, struct err *e)
{
	struct arena *a = &r->arena;
	struct strs keys = { 0 };
	auto_view t = { 0 };

	if (api_fresh(api_of(r), a, e) || view_begin(api_of(r)->view, &t, e) ||
	    group_survey_begin(&t, a, &x->s, e) || group_survey_finish(&t, a, &x->s, e) ||
	    (x->copies_due = group_copies_due(&t, a, e)) < 0)
		return -1;
	view_end(&t);
	for (const struct stray *it = x->s.strays.v; it < x->s.strays.v + x->s.strays.n; it++)
		if (!it->stays && it->kind > STRAY_VOLUME)
			leftover_clear(r, it);
		else if (!it->stays && group_survey_has_taker(&x->s, it->owner))
			strs_add(a, &keys, it->key);
	if (evacuate_these(r, &keys, &x->moves, e))
		return -1;
	return x->copies_due ? 0 : changes_settle(r, &x->s, e);
}

/* Two at once would each report the other's moves as refusals. */
static int round_run(struct req *r, struct round *x, struct err *e)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	int rc;

	pthread_mutex_lock(&lock);
	rc = round_do(r, x, e);
	pthread_mutex_unlock(&lock);
	return rc;
}

static void regroup(struct req *r, struct str id)
{
	struct principal own = { .login = STR(OPERATOR_ACCOUNT), .operator_ = true, .local = true };
	int64_t began_ms = clock_mono_ms();
	struct err e;

	(void)id;
	r->principal = &own;
	if (round_run(r, &(struct round){ 0 }, &e))
		log_failed("a change of groups cannot go on", &e);
	clock_sleep_ms(REST_MS + 20 * (int)(clock_mono_ms() - began_ms));
}

void regrouping_scan(struct api *api, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct nodes nodes = { 0 };
	bool is_due;

	if (!view_count(t, STR(KEY_GROUPS)) || view_nodes(t, &a, &nodes, NULL))
		return;
	is_due = view_count(t, STR(KEY_CHANGING_GROUP "/"));
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++)
		is_due |= n->former_group.n > 0;
	if (is_due && background_drives(api, &nodes, STR("")))
		background_run(api, regroup, STR(OPERATOR_ACCOUNT), STR("groups"));
}

/* --- the request --- */

static void remark(struct arena *a, struct strs *all, struct str text)
{
	if (!strs_has(all, text) && all->n < NAMED_MAX)
		strs_add(a, all, text);
}

static struct str obstacle_of(struct arena *a, const struct group_survey *s, const struct stray *it)
{
	if (it->stays)
		return arena_printf(a, "node %.*s is still changing its group",
		                    STR_ARG(it->node->name));
	if (it->kind == STRAY_REMOVED)
		return arena_printf(a,
		                    "node %.*s keeps a removed volume until its time is over, or "
		                    "until `triton volume purge %.*s --account %.*s`",
		                    STR_ARG(it->node->name), STR_ARG(it->name),
		                    STR_ARG(it->owner->login));
	if (node_is_lost(it->node))
		return arena_printf(a, "node %.*s is lost", STR_ARG(it->node->name));
	if (it->kind <= STRAY_VOLUME && !group_survey_has_taker(s, it->owner))
		return arena_printf(a, "group %.*s of account %.*s has no active node",
		                    STR_ARG(group_name(it->owner->group)),
		                    STR_ARG(it->owner->login));
	return STR_NONE;
}

static void strays_report(struct arena *a, const struct group_survey *s, const struct node *n,
                          const struct account *owner, struct regrouping *out)
{
	for (const struct stray *it = s->strays.v; it < s->strays.v + s->strays.n; it++) {
		struct str obstacle;

		if (!stray_holds_up(it, n, owner))
			continue;
		if ((obstacle = obstacle_of(a, s, it)).n) {
			remark(a, &out->obstacles, obstacle);
			out->waiting++;
		}
		if (!it->stays && it->kind != STRAY_REMOVED && out->left++ < NAMED_MAX)
			strs_add(a, &out->named,
			         arena_printf(a, "%s %.*s of %.*s, on node %.*s",
			                      kind_names[it->kind], STR_ARG(it->name),
			                      STR_ARG(it->owner->login), STR_ARG(it->node->name)));
		out->going += !obstacle.n;
	}
}

static int plan_make(struct req *r, struct group_change *q, bool of_node, struct regrouping *out,
                     struct err *e)
{
	struct group_survey s;
	auto_view t = { 0 };
	struct account *owner;
	struct node *n;

	if (api_view(r, &t, e) || group_survey_begin(&t, &r->arena, &s, e))
		return -1;
	n = of_node ? FIND_BY(&s.nodes, id, q->id) : NULL;
	owner = of_node ? NULL : FIND_BY(&s.accounts, login, q->id);
	if (!n && !owner)
		return err_set(e, ENOENT, "%.*s was removed", STR_ARG(out->name));
	if (n ? node_group_set(n, q->group, e) : account_group_set(owner, q->group, e))
		return -1;
	out->former_group = n ? n->former_group : owner->former_group;
	if (group_survey_finish(&t, &r->arena, &s, e))
		return -1;
	strays_report(&r->arena, &s, n, owner, out);
	out->of_operator = owner && owner->operator_;
	return 0;
}

/* For a change that has nothing else left. */
static int copies_report(struct req *r, struct regrouping *out, struct err *e)
{
	struct strs reasons = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || group_copies_explain(&t, &r->arena, &reasons, e))
		return -1;
	for (size_t i = 0; i < reasons.n; i++)
		remark(&r->arena, &out->obstacles, reasons.v[i]);
	if (!reasons.n)
		remark(&r->arena, &out->obstacles,
		       STR("images or objects are being copied to the nodes that may keep them"));
	return 0;
}

static int change_answer(struct req *r, struct str id, struct str name, bool of_node, struct err *e)
{
	struct group_change q = { .id = id, .group = req_query(r, "group") };
	struct regrouping out = { .name = name, .group = q.group };
	bool acts = !req_query_bool(r, "dry-run");
	struct round x = { 0 };

	if (records_need(r, RECORDS_0_9, "a group", e) || plan_make(r, &q, of_node, &out, e))
		return -1;
	if (!acts)
		return reply(r, 200, regrouping_fields, &out, e);
	out = (struct regrouping){ .name = name, .group = q.group };
	if (api_command(r, of_node ? CMD_NODE_GROUP : CMD_ACCOUNT_GROUP, group_change_fields, &q,
	                NULL, NULL, e) ||
	    round_run(r, &x, e) || plan_make(r, &q, of_node, &out, e))
		return -1;
	out.copies = x.copies_due;
	if (out.former_group.n && out.copies && !out.left && copies_report(r, &out, e))
		return -1;
	out.moves = (int64_t)x.moves.moves.n;
	for (size_t i = 0; i < x.moves.refused.n; i++)
		remark(&r->arena, &out.obstacles, x.moves.refused.v[i]);
	for (size_t i = 0; i < x.moves.kept.n; i++)
		remark(&r->arena, &out.obstacles,
		       arena_printf(&r->arena, "a global service keeps volume %.*s for its node",
		                    STR_ARG(x.moves.kept.v[i])));
	return reply(r, out.former_group.n ? 202 : 200, regrouping_fields, &out, e);
}

int admin_node_group(struct req *r, struct err *e)
{
	struct node n = { 0 };

	return admin_node_named(r, req_var(r, "node"), &n, e)
	               ?: change_answer(r, n.id, n.name, true, e);
}

int admin_account_group(struct req *r, struct err *e)
{
	struct account a = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || admin_account_of(r, &t, &a, e))
		return -1;
	view_end(&t);
	return change_answer(r, a.login, a.login, false, e);
}
