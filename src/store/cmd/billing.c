/* Prices, the currency and the closing of months. None of them reaches into a closed month. */
#include "store/billing/ledger.h"

#include "billing/calendar.h"
#include "billing/money.h"
#include "codec/rec.h"
#include "store/container/booking.h"
#include "store/record.h"

#include <errno.h>

#define PRICES_MAX 4096 /* of one package */

static int settings_load(struct command_env *c, struct billing *b, struct err *e)
{
	if (billing_load(c, b, e))
		return -1;
	return 0;
}

static int64_t first_changeable_day(struct command_env *c, const struct billing *b)
{
	int64_t by_clock = first_open_day(c->now_ns);

	return by_clock > b->open_day ? by_clock : b->open_day;
}

/* A removed package keeps its prices, and they can change: containers may still have it. */
static int history_load(struct command_env *c, struct str key, struct price_history *h,
                        struct err *e)
{
	if (str_is(h->package, STORAGE_PACKAGE))
		return txn_get(c->t, c->a, key, price_history_fields, h, e) < 0 ? -1 : 0;
	if (str_is_name(h->package, 1, 64)) {
		int found = txn_get(c->t, c->a, key, price_history_fields, h, e);

		if (found || txn_has(c->t, key_make(c->a, KEY_PACKAGE, h->package)))
			return found < 0 ? -1 : 0;
	}
	return err_set(e, ENOENT, "no package %.*s; `triton package list` shows all",
	               STR_ARG(str_head(h->package, 64)));
}

COMMAND(cmd_billing_price)
{
	struct price_text *q = in;
	struct str key = key_make(c->a, KEY_PRICES, q->package);
	struct str from = q->from.n ? q->from : STR("tomorrow");
	struct price_history h = { .package = q->package };
	struct price p = { 0 };
	struct billing b;

	if (operators_only(c, e) || settings_load(c, &b, e) || history_load(c, key, &h, e) ||
	    price_parse(q->running, &p.running, e) ||
	    (q->stopped.n && price_parse(q->stopped, &p.stopped, e)) ||
	    day_parse(from, c->now_ns / NS_PER_DAY, &p.from_day, e))
		return -1;
	if (p.from_day < first_changeable_day(c, &b))
		return err_set(e, EBUSY, "%.*s is in a closed month; choose %s or a later day",
		               STR_ARG(from), day_format(c->a, first_changeable_day(c, &b)).p);
	while (h.prices.n && h.prices.v[h.prices.n - 1].from_day >= p.from_day)
		h.prices.n--;
	if (h.prices.n >= PRICES_MAX)
		return err_set(e, EBUSY, "package %.*s has had %d prices; add a new package",
		               STR_ARG(h.package), PRICES_MAX);
	ARENA_APPEND(c->a, &h.prices, p);
	*q = price_describe(c->a, h.package, &p);
	*result = rec_encode_arena(c->a, price_text_fields, q);
	return txn_put(c->t, key, price_history_fields, &h, e)
	               ?: booking_follow_price(c, h.package, e);
}

COMMAND(cmd_billing_currency)
{
	struct currency next = { 0 };
	struct billing b;

	if (operators_only(c, e) || settings_load(c, &b, e) ||
	    currency_parse(arena_upper(c->a, ((struct by_name *)in)->name), &next, e))
		return -1;
	next.from_day = first_changeable_day(c, &b);
	while (b.currencies.n && b.currencies.v[b.currencies.n - 1].from_day >= next.from_day)
		b.currencies.n--;
	ARENA_APPEND(c->a, &b.currencies, next);
	return billing_save(c, &b, e);
}

/* Any account may send this: it closes only what is due by the leader's clock. */
COMMAND(cmd_billing_close)
{
	int64_t day = ((struct billing_close *)in)->open_day;
	struct billing b;

	if (settings_load(c, &b, e))
		return -1;
	if (day <= b.open_day || day > first_open_day(c->now_ns))
		return 0;
	b.open_day = month_of(day).from;
	return billing_save(c, &b, e);
}
