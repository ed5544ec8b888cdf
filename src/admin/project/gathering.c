/* `triton volume gather` moves a project's volumes to one node (store/project/gather.h). */
#include "admin/project/projects.h"

#include "admin/admin.h"
#include "admin/intents.h"
#include "api/handler.h"
#include "api/volume/migrations.h"
#include "base/agreed_time.h"
#include "store/project/gather.h"
#include "store/trial.h"

#include <errno.h>

#define POLL_MS   250
#define CLIENT_MS 3000 /* in which a client that is still there asks for the next move */

static int gathering_try(struct req *r, struct str project, struct str node, struct gathering *out,
                         struct err *e)
{
	auto_view t = { 0 };
	auto_trial *trial = api_view(r, &t, e) ? NULL : trial_new(&t, agreed_now_ns(), e);
	struct command_env c;

	if (!trial)
		return -1;
	c = trial_env(trial, &r->arena, who(r)->login);
	return gathering_plan(&c, project, node, out, e);
}

static int move_begin(struct req *r, const struct gathering *g, struct migration *m, struct err *e)
{
	const struct migration_begin q = { g->volume, .node = g->target, .automatic = true };

	if (!g->is_moving)
		return api_migration_begin(r, &q, m, e);
	if (api_migration_find(r, g->volume, m, e) == 0 && migration_is_pending(m))
		return 0;
	return err_set(e, EBUSY, "volume %.*s is being moved or restored; try again after that",
	               STR_ARG(g->volume));
}

/* Two moves cannot share a container, so this begins one, or finds the one that is under way. If
 * none is needed, `m` stays empty. */
static int next_move(struct req *r, const struct intent *it, struct migration *m, struct err *e)
{
	struct gathering g;

	*m = (struct migration){ 0 };
	if (gathering_try(r, it->name, it->id, &g, e) == 0 &&
	    (!g.target.n || move_begin(r, &g, m, e) == 0))
		return 0;
	if (e->code == ENOSPC) /* a conflict, not a fault of the server */
		e->code = EBUSY;
	return e->code == ENOENT ? -1 : err_wrap(e, "cannot gather %.*s", STR_ARG(it->name));
}

/* Returns 1 once it has switched, 0 if somebody has cancelled it, or -1. */
static int move_await(struct req *r, const struct intent *it, struct str id, struct err *e)
{
	for (;; clock_sleep_ms(POLL_MS)) {
		auto_arena a = ARENA_INIT;
		auto_view t = { 0 };
		struct migration m = { 0 };

		if (intent_check(r, it, e) || view_begin(api_of(r)->view, &t, e) ||
		    view_get(&t, &a, key_make(&a, KEY_MIGRATION, it->account, id), migration_fields,
		             &m, e) < 0)
			return -1;
		if (migration_is_pending(&m))
			continue;
		if (m.switched || !str_is(m.state, "failed"))
			return m.switched;
		return err_set(e, EIO, "the move of %.*s has failed: %.*s", STR_ARG(m.name),
		               STR_ARG(m.error));
	}
}

int gathering_finish(struct req *r, const struct intent *it, void *ctx, struct err *e)
{
	struct migration m = { .id = it->move };
	int has_switched;

	(void)ctx;
	for (int moves = 0; moves < MIGRATION_MEMBERS_MAX; moves++) {
		if ((has_switched = move_await(r, it, m.id, e)) <= 0)
			return has_switched;
		if (!moves)
			clock_sleep_ms(CLIENT_MS);
		if (intent_check(r, it, e) || next_move(r, it, &m, e))
			return -1;
		if (!m.id.n)
			return 0;
	}
	return err_set(e, EBUSY, "something else keeps moving the volumes of %.*s",
	               STR_ARG(it->name));
}

/* The client repeats this until the answer is 204, and each request renews the intent. The driver
 * of an operation needs none. */
int admin_project_gather(struct req *r, struct err *e)
{
	struct intent it = { INTENT_GATHER, .name = req_var(r, "project") };
	struct str ref = req_query(r, "node");
	struct node target = { 0 };
	struct migration m;

	if (admin_choose_account(r, e) || (ref.n && admin_move_target(r, ref, &target, e)))
		return -1;
	it.id = target.id;
	if (next_move(r, &it, &m, e))
		return -1;
	if (!m.id.n)
		return reply_empty(r, 204, e);
	it.move = m.id;
	if (!who(r)->operation.number && intent_begin(r, &it, e))
		return -1;
	return reply(r, 202, migration_fields, &m, e);
}
