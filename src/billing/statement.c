#include "billing/statement.h"

#include "base/find.h"
#include "billing/money.h"

#include <errno.h>
#include <stdlib.h>

#define NO_PRICE (-1)

struct item_sum {
	struct bill_item item;
	const struct price_history *history;
	int64_t *minutes; /* for each day of the period */
};

static const char *kind_of(const struct bill_item *item)
{
	if (str_is(item->package, STORAGE_PACKAGE))
		return "stored";
	return item->running ? "running" : "stopped";
}

static struct item_sum *sum_of(struct statement *s, const struct bill_item *item)
{
	auto_arena scratch = ARENA_INIT;
	struct str key =
		arena_printf(&scratch, "%.*s %.*s %.*s %s", STR_ARG(item->account),
	                     STR_ARG(item->account_id), STR_ARG(item->package), kind_of(item));
	struct item_sum *sum = map_get(&s->sums, key);

	if (sum)
		return sum;
	sum = arena_new(s->a, struct item_sum);
	sum->item.account = arena_str(s->a, item->account);
	sum->item.account_id = arena_str(s->a, item->account_id);
	sum->item.package = arena_str(s->a, item->package);
	sum->item.running = item->running;
	sum->minutes = arena_new_n(s->a, int64_t, (size_t)(s->period.to - s->period.from));
	sum->history = FIND_BY(&s->prices, package, item->package);
	map_put(&s->sums, key, sum);
	strs_add(s->a, &s->keys, arena_str(s->a, key));
	return sum;
}

void statement_add(struct statement *s, const struct charge *c)
{
	int64_t day = c->first_day > s->period.from ? c->first_day : s->period.from;
	int64_t end = c->last_day < s->period.to ? c->last_day + 1 : s->period.to;
	struct item_sum *sum;

	if (day >= end)
		return;
	for (sum = sum_of(s, &c->item); day < end; day++)
		sum->minutes[day - s->period.from] += c->minutes;
}

static int64_t rate_on(const struct item_sum *sum, int64_t day)
{
	const struct price *p = price_on(sum->history, day);

	if (!p)
		return NO_PRICE;
	return sum->item.running ? p->running : p->stopped;
}

/* The line that begins on `*day`, without its money. Moves `*day` to its end. */
static struct bill_line next_line(struct statement *s, const struct item_sum *sum, int64_t *day)
{
	int64_t rate = rate_on(sum, *day), month_end = month_of(*day).to;
	struct bill_line line = {
		.account = sum->item.account,
		.account_id = sum->item.account_id,
		.package = sum->item.package,
		.kind = str_of(kind_of(&sum->item)),
		.from = day_format(s->a, *day),
	};

	for (; *day < s->period.to && *day < month_end && rate_on(sum, *day) == rate; ++*day)
		line.minutes += sum->minutes[*day - s->period.from];
	line.to = day_format(s->a, *day);
	return line;
}

static int add_lines(struct statement *s, const struct item_sum *sum, struct bill *out,
                     int64_t *total, struct err *e)
{
	int64_t decimals = currency_on(&s->billing, s->period.to - 1).decimals;

	for (int64_t day = s->period.from; day < s->period.to;) {
		int64_t rate = rate_on(sum, day), amount = 0;
		struct str currency = currency_on(&s->billing, day).code;
		struct bill_line line = next_line(s, sum, &day);

		if (!line.minutes)
			continue;
		if (rate > 0 && !str_eq(currency, out->currency))
			return err_set(e, EINVAL,
			               "the currency changed in this period; "
			               "ask for one month at a time");
		if (rate > 0 && (!amount_of(line.minutes, rate, decimals, &amount) ||
		                 __builtin_add_overflow(*total, amount, total)))
			return err_set(e, EINVAL,
			               "the amount is too large; check the price of %.*s",
			               STR_ARG(line.package));
		line.price = rate == NO_PRICE ? STR_NONE : price_format(s->a, rate);
		line.amount = amount_format(s->a, amount, decimals);
		ARENA_APPEND(s->a, &out->lines, line);
	}
	return 0;
}

int statement_finish(struct statement *s, struct bill *out, struct err *e)
{
	struct currency currency = currency_on(&s->billing, s->period.to - 1);
	int64_t total = 0;

	*out = (struct bill){
		.from = day_format(s->a, s->period.from),
		.to = day_format(s->a, s->period.to),
		.currency = currency.code,
		.closed = s->period.to <= s->billing.open_day,
	};
	if (s->keys.n)
		qsort(s->keys.v, s->keys.n, sizeof(*s->keys.v), str_order);
	for (size_t i = 0; i < s->keys.n; i++)
		if (add_lines(s, map_get(&s->sums, s->keys.v[i]), out, &total, e))
			return -1;
	out->total = amount_format(s->a, total, currency.decimals);
	return 0;
}

void statement_release(struct statement *s)
{
	map_release(&s->sums);
}
