#include "admin/intents.h"

#include "api/handler.h"
#include "base/log.h"
#include "base/version.h"
#include "store/view_records.h"

#include <errno.h>

#define REST_MS 1000 /* before a thread tries again after an outage */

static intent_fn *const finishers[INTENT_KINDS] = {
	[INTENT_SUSPEND] = suspension_finish,
	[INTENT_RESUME] = resumption_finish,
	[INTENT_REMOVE_ACCOUNT] = account_removal_finish,
	[INTENT_REMOVE_NODE] = node_removal_finish,
	[INTENT_GATHER] = gathering_finish,
};

/* --- those that a request of this process drives --- */

struct pursuit {
	struct pursuit *next;
	struct str key;
};

static struct {
	pthread_mutex_t lock;
	struct pursuit *all;
} pursuits = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void pursuit_add(struct pursuit *p)
{
	pthread_mutex_lock(&pursuits.lock);
	p->next = pursuits.all;
	pursuits.all = p;
	pthread_mutex_unlock(&pursuits.lock);
}

static void pursuit_remove(struct pursuit *p)
{
	struct pursuit **at = &pursuits.all;

	pthread_mutex_lock(&pursuits.lock);
	while (*at != p)
		at = &(*at)->next;
	*at = p->next;
	pthread_mutex_unlock(&pursuits.lock);
}

static bool is_pursued(struct str key)
{
	bool found = false;

	pthread_mutex_lock(&pursuits.lock);
	for (const struct pursuit *p = pursuits.all; p; p = p->next)
		found |= str_eq(p->key, key);
	pthread_mutex_unlock(&pursuits.lock);
	return found;
}

/* --- its record --- */

/* Beside nodes of 0.8.0 there is no record, and the number stays 0. */
int intent_begin(struct req *r, struct intent *it, struct err *e)
{
	struct intent recorded = { 0 };

	if (records_need(r, RECORDS_0_9, "an intent", e))
		return e->code == ENOTSUP ? 0 : -1;
	if (api_command(r, CMD_INTENT_BEGIN, intent_fields, it, intent_fields, &recorded, e))
		return -1;
	*it = recorded;
	return 0;
}

int intent_end(struct req *r, const struct intent *it, struct err *e)
{
	return it->number ? api_command(r, CMD_INTENT_END, intent_fields, it, NULL, NULL, e) : 0;
}

int intent_check(struct req *r, const struct intent *it, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct intent now = { 0 };

	if (!it->number)
		return 0;
	if (view_begin(api_of(r)->view, &t, e) ||
	    view_get(&t, &a, intent_key(&a, it), intent_fields, &now, e) < 0)
		return -1;
	if (now.number == it->number)
		return 0;
	return err_set(e, EBUSY, "a later command about %.*s has taken the place of this one",
	               STR_ARG(it->name));
}

/* The client has gone, or the quorum. */
static bool is_interruption(const struct err *e)
{
	return e->code == EPIPE || e->code == ECONNRESET || e->code == EAGAIN ||
	       e->code == ETIMEDOUT || e->code == ECANCELED;
}

int intent_pursue(struct req *r, struct intent it, intent_fn *work, void *ctx, struct err *e)
{
	struct pursuit own = { 0 };
	int rc;

	it.account = STR(OPERATOR_ACCOUNT);
	own.key = intent_key(&r->arena, &it);
	pursuit_add(&own);
	if ((rc = intent_begin(r, &it, e)) == 0 &&
	    ((rc = work(r, &it, ctx, e)) == 0 || !is_interruption(e)))
		intent_end(r, &it, &(struct err){ 0 }); /* if this fails, a thread finds no work */
	pursuit_remove(&own);
	return rc;
}

/* --- those that were left --- */

static void finish(struct req *r, struct str key)
{
	struct principal caller = { who(r)->login,
		                    .operator_ = str_is(who(r)->login, OPERATOR_ACCOUNT) };
	struct intent it = { 0 };
	struct err e;
	int rc;

	r->principal = &caller;
	if (api_fresh(api_of(r), &r->arena, &e) || api_get(r, key, intent_fields, &it, &e) <= 0 ||
	    it.failed.ns || is_pursued(key))
		return;
	rc = finishers[it.kind](r, &it, NULL, &e);
	if (rc && intent_check(r, &it, &(struct err){ 0 }) == 0)
		log_failed("interrupted work cannot be finished", &e,
		           L("command", intent_command(&r->arena, &it)));
	if (rc && is_interruption(&e)) {
		clock_sleep_ms(REST_MS);
		return;
	}
	it.error = rc ? arena_str(&r->arena, str_of(e.msg)) : STR_NONE;
	intent_end(r, &it, &e);
}

void intents_scan(struct api *api, struct view_txn *t)
{
	auto_records all = view_records(t, STR(KEY_INTENT "/"), intent_fields, NULL);
	auto_arena a = ARENA_INIT;
	struct nodes nodes = { 0 };
	struct intent it;

	while (RECORDS_NEXT(&all, &it)) {
		if (it.failed.ns || it.kind < INTENT_SUSPEND || it.kind >= INTENT_KINDS)
			continue;
		if (!nodes.n && view_nodes(t, &a, &nodes, NULL))
			return;
		if (background_drives(api, &nodes, it.driver) && !is_pursued(all.key))
			background_run(api, finish, it.account, all.key);
	}
}
