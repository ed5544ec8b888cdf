#include "store/billing/bill.h"

#include "billing/statement.h"
#include "billing/stored.h"
#include "billing/tally.h"
#include "codec/rec.h"
#include "model/account/account.h"
#include "model/keys.h"
#include "model/node/room.h"
#include "store/billing/ledger.h"
#include "store/view_records.h"

#include <errno.h>

#define SCRATCH_KEPT (64 << 10)

struct reader {
	struct view_txn *t;
	const struct bill_query *q;
	struct account account; /* of q->login */
	struct statement statement;
	struct arena scratch; /* for one record */
};

typedef int visit_fn(struct reader *r, struct str key, struct str val, struct err *e);

static int lookup(struct reader *r, const char *kind, struct str name, const struct field *f,
                  void *out, struct err *e)
{
	struct str key = key_make(&r->scratch, kind, name);

	return view_get(r->t, &r->scratch, key, f, out, e);
}

static void add(struct reader *r, const struct charge *c)
{
	if (!r->q->id.n || str_eq(c->item.account_id, r->q->id))
		statement_add(&r->statement, c);
}

static int visit_charge(struct reader *r, struct str key, struct str val, struct err *e)
{
	struct charge c = { 0 };

	if (rec_decode(&r->scratch, val, charge_fields, &c, e))
		return err_wrap(e, "%.*s", STR_ARG(key));
	if ((r->q->former_holders && !r->account.login.n) ||
	    str_eq(c.item.account_id, r->account.id))
		add(r, &c);
	return 0;
}

/* A container has no tally if it has not changed since an older release, or if it is not
 * billed: a retired task, or one of the data center. Returns 1, 0 for those, or -1. */
static int tally_read(struct reader *r, struct str key, struct str val, struct tally *out,
                      struct err *e)
{
	struct str id = str_drop(key, (size_t)str_rfind(key, '/') + 1);
	struct container c = { 0 };
	struct account owner = { 0 };
	int found = lookup(r, KEY_TALLY, id, tally_fields, out, e);

	if (found)
		return found;
	if (rec_decode(&r->scratch, val, container_fields, &c, e) ||
	    lookup(r, KEY_ACCOUNT, c.account, account_fields, &owner, e) < 0)
		return -1;
	*out = tally_of(&c, owner.id);
	return !c.task.retired && !c.booking.own;
}

static int visit_container(struct reader *r, struct str key, struct str val, struct err *e)
{
	struct accrual x = {
		.a = &r->scratch,
		.billing = &r->statement.billing,
		.now_ns = r->q->now_ns,
	};
	struct node_room room = { 0 };
	struct tally t = { 0 };
	int billed = tally_read(r, key, val, &t, e);

	if (billed <= 0)
		return billed;
	if (lookup(r, KEY_ROOM, t.node, node_room_fields, &room, e) < 0)
		return -1;
	if (room.lost)
		x.lost = ledger_outage(&room, INT64_MAX);
	tally_settle(&t, &x);
	for (size_t i = 0; i < x.charges.n; i++)
		add(r, &x.charges.v[i]);
	return 0;
}

/* Visits the keys KIND/LOGIN/... from `first` on, or those of all logins. */
static int scan(struct reader *r, const char *kind, struct str first, visit_fn *visit,
                struct err *e)
{
	struct arena *a = r->statement.a;
	struct str login = r->q->login;
	struct str prefix = login.n ? key_prefix(a, kind, login) : arena_printf(a, "%s/", kind);
	struct str from = login.n ? key_make(a, kind, login, first) : prefix;
	auto_records s = view_keys_from(r->t, prefix, from, e);
	int rc = 0;

	if (s.failed)
		return -1;
	while (rc == 0 && view_keys_next(&s)) {
		rc = visit(r, s.key, s.val, e);
		arena_reset(&r->scratch, SCRATCH_KEPT);
	}
	return rc;
}

static int scan_stored(struct reader *r, struct err *e)
{
	auto_records all = view_keys(r->t, STR(KEY_STORED "/"), e);
	int rc = 0;

	while (rc == 0 && view_keys_next(&all)) {
		struct object_usage u = { 0 };
		struct stored_charges due;

		if (!stored_is_billed(all.name) ||
		    (r->q->login.n && !str_eq(all.name, r->q->login)))
			continue;
		rc = rec_decode(&r->scratch, all.val, object_usage_fields, &u, e);
		due = stored_accrue(&u, all.name, r->q->now_ns, true);
		for (size_t i = 0; i < due.n; i++)
			add(r, &due.v[i]);
	}
	return all.failed ? -1 : rc;
}

static int account_read(struct reader *r, struct err *e)
{
	struct arena *a = r->statement.a;
	struct str login = r->q->login, key = key_make(a, KEY_ACCOUNT, login);

	if (account_login_check(login, e) ||
	    view_get(r->t, a, key, account_fields, &r->account, e) < 0)
		return -1;
	if (r->account.login.n || view_count(r->t, key_prefix(a, KEY_CHARGE, login)))
		return 0;
	return err_set(e, ENOENT, "no account %.*s; `triton account list` shows all",
	               STR_ARG(login));
}

int bill_read(struct view_txn *t, struct arena *a, const struct bill_query *q, struct bill *out,
              struct err *e)
{
	struct reader r = { .t = t, .q = q, .statement = { .a = a, .period = q->period } };
	struct statement *s = &r.statement;
	bool failed;

	if ((q->login.n && account_read(&r, e)) ||
	    view_get(t, a, STR(KEY_BILLING), billing_fields, &s->billing, e) < 0 ||
	    view_list(t, a, STR(KEY_PRICES "/"), price_history_fields, sizeof(*s->prices.v),
	              &s->prices, e))
		return -1;
	failed = scan(&r, KEY_CHARGE, day_format(a, q->period.from), visit_charge, e) ||
	         scan(&r, KEY_CONTAINER, STR(""), visit_container, e) || scan_stored(&r, e) ||
	         statement_finish(s, out, e);
	statement_release(s);
	arena_release(&r.scratch);
	return failed ? -1 : 0;
}
