#include "api/problem/losses.h"

#include "api/auth/resource.h"
#include "api/handler.h"
#include "base/agreed_time.h"
#include "codec/rec.h"
#include "model/remedy.h"
#include "model/volume/removed_volume.h"
#include "store/project/failover.h"
#include "store/view_records.h"

#include <stdlib.h>
#include <sys/param.h>

struct reader {
	struct req *r;
	struct view_txn *t;
	struct loss_query q;
	struct losses found;
	struct loss rest; /* counts those that are not listed */
};

static int newest_first(const void *x, const void *y)
{
	return str_cmp(((const struct loss *)y)->id, ((const struct loss *)x)->id);
}

static void leave_out(struct reader *x, const struct loss *l, int64_t count)
{
	x->rest.count += count;
	x->rest.revision = MAX(x->rest.revision, l->revision);
	x->rest.time.ns = MAX(x->rest.time.ns, l->time.ns);
}

static void keep_gravest(struct reader *x)
{
	if (!x->found.n)
		return;
	losses_sort_by_gravity(&x->found);
	for (; x->found.n > LOSSES_SHOWN; x->found.n--)
		leave_out(x, &x->found.v[x->found.n - 1], 1);
	qsort(x->found.v, x->found.n, sizeof *x->found.v, newest_first);
}

/* The operators need not be told what they have done themselves. */
static bool is_wanted(const struct reader *x, const struct loss *l)
{
	return l->revision > x->q.after && l->time.ns >= x->q.since_ns &&
	       !loss_is_expired(l, agreed_now_ns()) &&
	       (str_eq(l->account, who(x->r)->login) || !str_is(l->cause, CAUSE_OPERATOR));
}

static int collect(struct reader *x, struct str prefix, struct err *e)
{
	auto_records all = view_records(x->t, prefix, loss_fields, e);
	struct arena *a = &x->r->arena;
	struct loss l;

	while (RECORDS_NEXT(&all, &l)) {
		if (!is_wanted(x, &l))
			continue;
		if (str_is(l.kind, LOSS_LEFT_OUT)) {
			leave_out(x, &l, l.count);
			continue;
		}
		rec_copy(a, loss_fields, &l, &l);
		ARENA_APPEND(a, &x->found, l);
	}
	return all.failed ? -1 : 0;
}

/* Returns how to go on about the files that are kept for it, and sets its recovery; or "". */
static struct str kept_offer(struct reader *x, struct loss *l)
{
	struct arena *a = &x->r->arena;
	struct removed_volume it = { 0 };
	struct node keeper = { 0 };

	if (!l->kept.n || view_get(x->t, a, l->kept, removed_volume_fields, &it, NULL) != 1)
		return STR("");
	view_get(x->t, a, key_make(a, KEY_NODE, it.node), node_fields, &keeper, NULL);
	if (!str_is(l->kind, "project")) /* these are the files of only one of its volumes */
		l->bytes = it.bytes;
	if (it.label.n) {
		l->recovery = lost_writes_command(a, &it);
		return arena_printf(a,
		                    "%s, this command in the project's folder gives you a copy of "
		                    "the project with the old files:",
		                    node_is_lost(&keeper) ? "For a day after that node returns"
		                                          : "For a limited time");
	}
	l->recovery = arena_printf(a, "triton volume undelete %.*s",
	                           STR_ARG(str_head(it.id, REMOVED_ID_SHOWN)));
	if (!str_is(l->effect, EFFECT_DELETED))
		l->recovery = arena_printf(a, "%.*s --to recovered-%.*s", STR_ARG(l->recovery),
		                           STR_ARG(str_head(it.id, REMOVED_ID_MIN)));
	if (node_is_lost(&keeper))
		return STR(
			"If that node returns, you have a day to get the old files as a volume:");
	return STR("For a limited time, you get the old files as a volume:");
}

/* The advice to restore a snapshot must not replace a volume that is back already. */
static bool needs_recovery(struct reader *x, const struct loss *l)
{
	struct arena *a = &x->r->arena;
	struct container c = { 0 };
	struct str record;

	if (str_is(l->kind, "volume"))
		return !view_get_raw(x->t, a, key_make(a, KEY_VOLUME, l->account, l->name), &record,
		                     NULL);
	return view_get_raw(x->t, a, key_make(a, KEY_CONTAINER_NAME, l->account, l->name), &record,
	                    NULL) == 1 &&
	       view_get(x->t, a, key_make(a, KEY_CONTAINER, l->account, record), container_fields,
	                &c, NULL) == 1 &&
	       c.want == WANT_STOPPED;
}

static void recovery_add(struct reader *x, struct loss *l)
{
	struct arena *a = &x->r->arena;
	struct str offer = kept_offer(x, l);

	if (!offer.n && l->recovery.n && !needs_recovery(x, l))
		l->recovery = STR("");
	if (!offer.n)
		offer = str_is(l->effect, EFFECT_STOPPED) ? STR("To start it again:")
		                                          : STR("To get its last snapshot back:");
	if (!str_eq(l->account, who(x->r)->login))
		l->recovery = remedy_command(a, (struct remedy){ l->recovery, l->account });
	if (l->recovery.n)
		l->text = arena_printf(a, "%.*s. %s `%.*s`", STR_ARG(l->text), offer.p,
		                       STR_ARG(l->recovery));
	if (str_is(l->account, LOSS_OF_ALL))
		l->account = STR("");
}

static int search(struct reader *x, struct err *e)
{
	const struct principal *p = who(x->r);
	struct arena *a = &x->r->arena;
	struct account owner = { 0 };

	if (p->operator_ && !x->q.own)
		return collect(x, STR(KEY_LOSS "/"), e);
	if (view_get(x->t, a, key_make(a, KEY_ACCOUNT, p->login), account_fields, &owner, e) < 0 ||
	    collect(x, key_prefix(a, KEY_LOSS, p->login), e))
		return -1;
	x->q.since_ns = MAX(x->q.since_ns, owner.created.ns);
	return collect(x, STR(KEY_LOSS "/" LOSS_OF_ALL "/"), e);
}

/* A user sees a loss if it may look at the object. The other kinds are for the account itself. */
static bool is_visible(struct req *r, const struct loss *l)
{
	if (!who(r)->user.n || !l->account.n)
		return true;
	if (str_is(l->kind, "service"))
		return resource_allows(r, "getservice", "services", l->name);
	if (str_is(l->kind, "volume"))
		return resource_allows(r, "getvolume", "volumes", l->name);
	return (str_is(l->kind, "container") || str_is(l->kind, "project")) &&
	       resource_allows(r, "listmachines", "machines", STR_NONE);
}

int losses_read(struct req *r, struct loss_query q, struct losses *out, struct err *e)
{
	auto_view t = { 0 };
	struct reader x = { r, &t, q,
		            .rest = { STR(LOSS_LEFT_OUT_ID), .kind = STR(LOSS_LEFT_OUT) } };

	*out = (struct losses){ 0 };
	if (api_view(r, &t, e) || search(&x, e))
		return -1;
	keep_gravest(&x);
	for (size_t i = 0; i < x.found.n; i++)
		recovery_add(&x, &x.found.v[i]);
	view_end(&t);
	for (size_t i = 0; i < x.found.n; i++)
		if (is_visible(r, &x.found.v[i]))
			ARENA_APPEND(&r->arena, out, x.found.v[i]);
	x.rest.text = arena_printf(&r->arena, "%lld further losses are left out",
	                           (long long)x.rest.count);
	if (x.rest.count)
		ARENA_APPEND(&r->arena, out, x.rest);
	return 0;
}
