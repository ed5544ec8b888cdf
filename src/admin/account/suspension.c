/* Drives the commands of a suspension (model/account/suspension.h), and of an account's removal,
 * and waits for the nodes. */
#include "admin/account/accounts.h"

#include "admin/admin.h"
#include "admin/intents.h"
#include "api/handler.h"
#include "base/clock.h"
#include "base/map.h"
#include "model/account/suspension.h"
#include "store/view_records.h"

#include <errno.h>

#define POLL_MS  100
#define STOP_MS  ((SUSPENSION_ORDER_S + SUSPENSION_GRACE_S + 25) * 1000)
#define ORDER_MS 45000 /* for which containers wait for those that they may depend on */
#define START_MS 90000
#define EMPTY_MS 300000

/* Which containers a request waits for, and what it says of those that disappoint it. */
struct watch {
	struct req *r;
	const struct intent *intent;
	struct map resumed; /* ids */
	/* Returns why the container is not as it should be, or nothing. */
	struct str (*check)(const struct watch *w, const struct container *c, bool *may_change);
};

static int intent_of(struct req *r, enum intent_kind kind, struct intent *out, struct err *e)
{
	auto_view t = { 0 };
	struct account account = { 0 };

	if (api_view(r, &t, e) || admin_account_of(r, &t, &account, e))
		return -1;
	view_end(&t);
	*out = (struct intent){ kind, account.login, .id = account.id };
	return kind == INTENT_RESUME ? 0 : admin_lockout_check(r, account.login, STR_NONE, e);
}

/* Returns 1, 0 if it has been removed and its login may be another's, or -1. */
static int account_remains(struct req *r, const struct intent *it, struct err *e)
{
	struct account now = { 0 };

	if (api_get(r, key_make(&r->arena, KEY_ACCOUNT, it->name), account_fields, &now, e) < 0)
		return -1;
	return now.login.n && str_eq(now.id, it->id);
}

static struct view_records containers_of(struct view_txn *t, struct arena *a, struct str login,
                                         struct err *e)
{
	return view_records(t, key_prefix(a, KEY_CONTAINER, login), container_fields, e);
}

/* Returns 1 if waiting may still help, 0 or -1. `failed` may be NULL. */
static int look(const struct watch *w, struct pairs *failed, struct err *e)
{
	struct arena *lasting = &w->r->arena;
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct container c;
	bool waits = false;

	if (api_view(w->r, &t, e))
		return -1;
	auto_records all = containers_of(&t, &a, w->intent->name, e);

	while (RECORDS_NEXT(&all, &c)) {
		bool may_change = true;
		struct str why = w->check(w, &c, &may_change);
		struct node n = { 0 };

		if (!why.n)
			continue;
		if (view_get(&t, &all.a, key_make(&all.a, KEY_NODE, c.node), node_fields, &n, e) <
		    0)
			return -1;
		if (may_change && node_is_lost(&n) && !container_moves(&c))
			why = arena_printf(&all.a, "its node %.*s is lost", STR_ARG(n.name));
		else
			waits |= may_change;
		if (failed)
			pairs_add(lasting, failed, arena_str(lasting, c.name),
			          arena_str(lasting, why));
	}
	return all.failed ? -1 : waits;
}

static int await(const struct watch *w, int64_t until_ms, struct pairs *failed, struct err *e)
{
	int waits;

	while ((waits = intent_check(w->r, w->intent, e) ?: look(w, NULL, e)) > 0 &&
	       clock_mono_ms() < until_ms)
		clock_sleep_ms(POLL_MS);
	return waits < 0 || look(w, failed, e) < 0 ? -1 : 0;
}

static int step(struct req *r, int cmd, const struct field *f, const void *in,
                struct suspension_progress *sum, struct err *e)
{
	struct suspension_progress done = { 0 };

	if (api_command(r, cmd, f, in, suspension_progress_fields, &done, e))
		return -1;
	sum->more = done.more;
	sum->containers += done.containers;
	sum->services = sum->services ?: done.services;
	return 0;
}

/* --- suspend --- */

static struct str check_stopped(const struct watch *w, const struct container *c, bool *may_change)
{
	(void)w;
	*may_change = true;
	return container_is_running(c) || c->want == WANT_RUNNING ? STR("it has not stopped yet")
	                                                          : STR_NONE;
}

static int suspend(struct req *r, const struct intent *it, struct suspension_progress *sum,
                   struct err *e)
{
	struct account_suspend in = { .login = it->name };

	do {
		if (intent_check(r, it, e) ||
		    step(r, CMD_ACCOUNT_SUSPEND, account_suspend_fields, &in, sum, e))
			return -1;
		in.goes_on = true;
	} while (sum->more);
	return 0;
}

int suspension_finish(struct req *r, const struct intent *it, void *progress, struct err *e)
{
	const struct watch w = { r, it, .check = check_stopped };
	struct suspension_progress unseen = { 0 }, *sum = progress ?: &unseen;
	int remains = account_remains(r, it, e);

	if (remains <= 0)
		return remains;
	return suspend(r, it, sum, e) ?: await(&w, clock_mono_ms() + STOP_MS, &sum->failed, e);
}

int admin_account_suspend(struct req *r, struct err *e)
{
	struct suspension_progress out = { 0 };
	struct intent it;

	return intent_of(r, INTENT_SUSPEND, &it, e) ?: intent_pursue(r, it, suspension_finish, &out, e)
	               ?: reply(r, 200, suspension_progress_fields, &out, e);
}

/* --- resume --- */

static struct str check_started(const struct watch *w, const struct container *c, bool *may_change)
{
	if (!map_get(&w->resumed, c->id))
		return STR_NONE;
	*may_change = c->want == WANT_RUNNING;
	if (!*may_change)
		return c->error;
	return c->gen == c->start_gen ? STR_NONE : STR("it has not started yet");
}

static int resumed_read(struct watch *w, struct err *e)
{
	auto_view t = { 0 };
	struct container c;

	if (api_view(w->r, &t, e))
		return -1;
	auto_records all = containers_of(&t, &w->r->arena, w->intent->name, e);

	while (RECORDS_NEXT(&all, &c))
		if (c.suspended)
			map_put(&w->resumed, c.id, w);
	return all.failed ? -1 : 0;
}

static int resume(struct watch *w, struct suspension_progress *sum, struct err *e)
{
	struct account_resume in = { .login = w->intent->name };
	int64_t began_ms = clock_mono_ms();

	if (resumed_read(w, e))
		return -1;
	do {
		in.impatient = clock_mono_ms() - began_ms > ORDER_MS;
		if (intent_check(w->r, w->intent, e) ||
		    step(w->r, CMD_ACCOUNT_RESUME, account_resume_fields, &in, sum, e))
			return -1;
		in.goes_on = true;
		clock_sleep_ms(sum->more ? POLL_MS : 0);
	} while (sum->more);
	return await(w, began_ms + START_MS, &sum->failed, e);
}

int resumption_finish(struct req *r, const struct intent *it, void *progress, struct err *e)
{
	struct watch w = { r, it, .check = check_started };
	struct suspension_progress unseen = { 0 }, *sum = progress ?: &unseen;
	int rc = account_remains(r, it, e);

	if (rc > 0)
		rc = resume(&w, sum, e);
	sum->containers = (int64_t)w.resumed.n - (int64_t)sum->failed.n;
	map_release(&w.resumed);
	return rc;
}

int admin_account_resume(struct req *r, struct err *e)
{
	struct suspension_progress out = { 0 };
	struct intent it;

	return intent_of(r, INTENT_RESUME, &it, e) ?: intent_pursue(r, it, resumption_finish, &out, e)
	               ?: reply(r, 200, suspension_progress_fields, &out, e);
}

/* --- remove --- */

static int empty(struct req *r, const struct intent *it, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + EMPTY_MS;
	struct removal left;

	if (suspend(r, it, &(struct suspension_progress){ 0 }, e))
		return -1;
	while (clock_mono_ms() < until_ms) {
		left.more = false;
		if (intent_check(r, it, e) ||
		    api_command(r, CMD_ACCOUNT_EMPTY, by_name_fields, &(struct by_name){ it->name },
		                removal_fields, &left, e))
			return -1;
		if (!left.more)
			return 0;
		clock_sleep_ms(2 * POLL_MS);
	}
	return err_set(e, EBUSY,
	               "account %.*s is suspended, but its nodes have not removed all its "
	               "containers yet; see `triton status`, and try again",
	               STR_ARG(it->name));
}

int account_removal_finish(struct req *r, const struct intent *it, void *ctx, struct err *e)
{
	int remains = account_remains(r, it, e);

	(void)ctx;
	if (remains <= 0)
		return remains;
	return (it->force ? empty(r, it, e) : 0)
	               ?: api_command_steps(r, CMD_ACCOUNT_RM, by_name_fields,
	                                    &(struct by_name){ it->name }, e);
}

int admin_account_rm(struct req *r, struct err *e)
{
	struct intent it;

	if (intent_of(r, INTENT_REMOVE_ACCOUNT, &it, e))
		return -1;
	it.force = req_query_bool(r, "force");
	return intent_pursue(r, it, account_removal_finish, NULL, e) ?: reply_empty(r, 204, e);
}
