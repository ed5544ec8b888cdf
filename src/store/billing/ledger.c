#include "store/billing/ledger.h"

#include "billing/calendar.h"
#include "billing/tally.h"

#include <sys/param.h>

#define SILENCE_NS (90 * NS_PER_SECOND) /* a node that is on writes usage down every minute */

/* One container's tally while a command changes it. */
struct entry {
	struct str key;
	struct tally tally;
	bool stored;
	struct billing billing;
	struct accrual accrual;
};

int billing_load(struct command_env *c, struct billing *out, struct err *e)
{
	*out = (struct billing){ 0 };
	return txn_get(c->t, c->a, STR(KEY_BILLING), billing_fields, out, e) < 0 ? -1 : 0;
}

int billing_save(struct command_env *c, const struct billing *b, struct err *e)
{
	return txn_put(c->t, STR(KEY_BILLING), billing_fields, b, e);
}

/* For a new container, or for one that an older release created. */
static int first_tally(struct command_env *c, const struct container *ct, struct tally *out,
                       struct err *e)
{
	struct str key = key_make(c->a, KEY_CONTAINER, ct->account, ct->id);
	struct container before = { 0 };
	struct account owner = { 0 };
	struct billing b;
	int existed = txn_get(c->t, c->a, key, container_fields, &before, e);

	if (existed < 0 || account_get(c, ct->account, &owner, e) < 0 || billing_load(c, &b, e))
		return -1;
	*out = tally_of(existed ? &before : ct, owner.id);
	if (!existed && out->paid_until.ns < tally_earliest_ns(&b))
		out->paid_until.ns = tally_earliest_ns(&b);
	return 0;
}

/* 1; 0 for a retired task, or a container of the data center; -1. */
static int entry_load(struct command_env *c, const struct container *ct, struct entry *en,
                      struct err *e)
{
	int found;

	*en = (struct entry){ .key = key_make(c->a, KEY_TALLY, ct->id) };
	if (ct->task.retired)
		return 0;
	found = txn_get(c->t, c->a, en->key, tally_fields, &en->tally, e);
	en->stored = found == 1;
	if (found || ct->booking.own)
		return found;
	return first_tally(c, ct, &en->tally, e) ? -1 : 1;
}

struct outage ledger_outage(const struct node_room *n, int64_t end_ns)
{
	return (struct outage){ n->node, n->lost_since, { end_ns }, n->unreported_ns };
}

static int entry_update(struct command_env *c, const struct container *ct, struct entry *en,
                        struct err *e)
{
	struct str node = en->tally.node, key = key_make(c->a, KEY_ROOM, node);
	struct node_room room = { 0 };

	if (billing_load(c, &en->billing, e) ||
	    txn_get(c->t, c->a, key, node_room_fields, &room, e) < 0)
		return -1;
	en->accrual = (struct accrual){ .a = c->a, .billing = &en->billing, .now_ns = c->now_ns };
	if (room.lost) {
		/* A node may report before the scheduler has noticed that it is back. */
		int64_t end = str_eq(c->node, node) ? tally_earliest_ns(&en->billing) : INT64_MAX;

		en->accrual.lost = ledger_outage(&room, end);
	}
	tally_update(&en->tally, ct, &en->accrual);
	return 0;
}

static struct str charge_key(struct arena *a, const struct charge *ch)
{
	return arena_printf(a, KEY_CHARGE "/%.*s/%s/%s/%.*s/%.*s/%c", STR_ARG(ch->item.account),
	                    day_format(a, ch->last_day).p, day_format(a, ch->first_day).p,
	                    STR_ARG(ch->item.account_id), STR_ARG(ch->item.package),
	                    ch->item.running ? 'r' : 's');
}

int ledger_add(struct command_env *c, const struct charge *charges, size_t n, struct err *e)
{
	for (size_t i = 0; i < n; i++) {
		struct charge sum = charges[i], before = { 0 };
		struct str key = charge_key(c->a, &sum);

		if (txn_get(c->t, c->a, key, charge_fields, &before, e) < 0)
			return -1;
		sum.minutes += before.minutes;
		sum.unknown = before.unknown;
		if (txn_put(c->t, key, charge_fields, &sum, e))
			return -1;
	}
	return 0;
}

static int entry_save(struct command_env *c, const struct entry *en, struct err *e)
{
	if (ledger_add(c, en->accrual.charges.v, en->accrual.charges.n, e))
		return -1;
	return txn_put(c->t, en->key, tally_fields, &en->tally, e);
}

int ledger_container_changed(struct command_env *c, const struct container *ct, struct err *e)
{
	struct entry en;
	int rc = entry_load(c, ct, &en, e);

	if (rc <= 0)
		return rc;
	if (tally_is_current(&en.tally, ct))
		return en.stored ? 0 : entry_save(c, &en, e);
	return entry_update(c, ct, &en, e) ? -1 : entry_save(c, &en, e);
}

int ledger_container_interrupted(struct command_env *c, const struct container *ct,
                                 int64_t last_seen_ns, struct err *e)
{
	struct entry en;
	int rc = entry_load(c, ct, &en, e);

	if (rc <= 0)
		return rc;
	if (entry_update(c, ct, &en, e))
		return -1;
	tally_interrupt(&en.tally, last_seen_ns, &en.accrual);
	return entry_save(c, &en, e);
}

int ledger_container_removed(struct command_env *c, const struct container *ct, struct err *e)
{
	struct entry en;
	int rc = entry_load(c, ct, &en, e);

	if (rc <= 0)
		return rc;
	if (entry_update(c, ct, &en, e))
		return -1;
	tally_settle(&en.tally, &en.accrual);
	return ledger_add(c, en.accrual.charges.v, en.accrual.charges.n, e)
	               ?: txn_del(c->t, en.key, e);
}

int64_t ledger_paid_until(struct command_env *c, struct str container)
{
	struct tally t = { 0 };

	txn_get(c->t, c->a, key_make(c->a, KEY_TALLY, container), tally_fields, &t, NULL);
	return t.paid_until.ns;
}

/* Never more than a minute, whatever another leader's clock has said. */
int ledger_container_inherits(struct command_env *c, const struct container *ct,
                              int64_t paid_until_ns, struct err *e)
{
	struct entry en;
	int rc = entry_load(c, ct, &en, e);

	paid_until_ns = MIN(paid_until_ns, c->now_ns + NS_PER_MINUTE);
	if (rc <= 0 || paid_until_ns <= en.tally.paid_until.ns)
		return MIN(rc, 0);
	en.tally.paid_until.ns = paid_until_ns;
	return entry_save(c, &en, e);
}

/* When a node is back, what ran on it meanwhile is charged after all, except in closed months. */
int ledger_node_changed(struct command_env *c, struct node_room *n, struct err *e)
{
	struct outage past = ledger_outage(n, 0);
	struct billing b;

	if (billing_load(c, &b, e))
		return -1;
	past.to.ns = tally_earliest_ns(&b);
	n->unreported_ns = 0;
	if (n->lost) {
		n->lost_since.ns = c->now_ns > past.to.ns ? c->now_ns : past.to.ns;
		return 0;
	}
	n->lost_since.ns = 0;
	if (!b.open_day || past.from.ns - past.unreported_ns >= past.to.ns)
		return 0;
	ARENA_APPEND(c->a, &b.outages, past);
	return billing_save(c, &b, e);
}

int ledger_node_unheard(struct command_env *c, struct str node, struct err *e)
{
	struct str key = key_make(c->a, KEY_ROOM, node);
	struct usage_seen seen = { 0 };
	struct node_room n = { 0 };
	struct billing b;

	if (billing_load(c, &b, e) || txn_get(c->t, c->a, key, node_room_fields, &n, e) < 0 ||
	    txn_get(c->t, c->a, key_make(c->a, KEY_USAGE_SEEN, node), usage_seen_fields, &seen, e) <
	            0)
		return -1;
	if (seen.seq && !seen.at.ns)
		return 0;
	n.unreported_ns = MAX(0, n.lost_since.ns - MAX(seen.at.ns, tally_earliest_ns(&b)));
	return txn_put(c->t, key, node_room_fields, &n, e);
}

/* What ran there is reported as interrupted, each container by itself. A node with more stopped
 * containers than one command can write must still be able to register. */
int ledger_node_started(struct command_env *c, const struct node *n, struct err *e)
{
	struct strs slots;

	if (!n->last_usage.ns || n->last_usage.ns > c->now_ns - SILENCE_NS)
		return 0;
	if (txn_keys(c->t, c->a, key_prefix(c->a, KEY_UID_RANGE, n->id), SIZE_MAX, &slots, e))
		return -1;
	for (size_t i = 0; i < slots.n && txn_set(c->t).n < TXN_SET_MAX / 2; i++) {
		auto_arena scratch = ARENA_INIT;
		struct command_env inner = *c;
		struct container ct = { 0 };
		struct str id, account;

		inner.a = &scratch;
		if (txn_get_raw(c->t, slots.v[i], &id, e) != 1 ||
		    txn_get_raw(c->t, key_make(&scratch, KEY_CONTAINER_OWNER, id), &account, e) !=
		            1 ||
		    txn_get(c->t, &scratch, key_make(&scratch, KEY_CONTAINER, account, id),
		            container_fields, &ct, e) != 1)
			continue;
		if (!container_is_running(&ct) &&
		    ledger_container_interrupted(&inner, &ct, n->last_usage.ns, e))
			return -1;
	}
	return 0;
}
