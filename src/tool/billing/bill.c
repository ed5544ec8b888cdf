/* `triton bill`: a bill as a table, as CSV or as JSON. */
#include "base/clock.h"
#include "billing/calendar.h"
#include "model/billing/billing.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>

const char bill_usage[] =
	"usage: triton bill [--account LOGIN] [--month 2026-11] [--csv | --json]\n"
	"\n"
	"What containers cost, by account and package; by default in this month (UTC).\n"
	"Every minute that has begun counts. Operators see all accounts, others their own.\n"
	"A month closes 72 hours after its end, and its bill never changes again.\n";

struct bill_command {
	struct admin admin;
	const char *account, *month, *from, *to;
	bool csv;
};

const struct option bill_options[] = {
	OPTION_VALUE(bill_command, account, "account", 0, "LOGIN",
	             "only this account; a removed one is also found by its id"),
	OPTION_VALUE(bill_command, month, "month", 0, "MONTH", "a month, such as 2026-11"),
	OPTION_VALUE(bill_command, from, "from", 0, "DAY", "the first day, such as 2026-11-15"),
	OPTION_VALUE(bill_command, to, "to", 0, "DAY", "the day after the last (default tomorrow)"),
	OPTION_SWITCH(bill_command, csv, "csv", 0, "print comma-separated values"),
	OPTION_SWITCH(bill_command, admin.json, "json", 0, "print JSON"),
	ADMIN_TARGET_OPTIONS(bill_command),
	ACT_AS_OPTION(bill_command, admin.act_as),
	OPTION_END,
};

static int print_csv(struct arena *a, const struct bill *b, struct err *e)
{
	auto_buf out = BUF_INIT(BILL_CSV_MAX);

	bill_csv(a, b, &out);
	if (!buf_ok(&out))
		return err_set(e, E2BIG, "the bill is too long; ask for one account at a time");
	admin_puts(buf_as_str(&out));
	return 0;
}

static void print_table(struct arena *a, const struct bill *b)
{
	struct table t = table_make(a, "ACCOUNT|PACKAGE|KIND|FROM|TO|>MINUTES|>PER HOUR|>AMOUNT");
	struct str total = arena_printf(
		a, "Total from %.*s to %.*s (%s): %.*s %.*s", STR_ARG(b->from), STR_ARG(b->to),
		b->closed ? "closed" : "open", STR_ARG(b->total), STR_ARG(b->currency));

	for (size_t i = 0; i < b->lines.n; i++) {
		const struct bill_line *l = &b->lines.v[i];

		table_row(&t, l->account, l->package, l->kind, l->from, l->to,
		          table_number(&t, l->minutes), l->price.n ? l->price : STR("no price"),
		          l->amount);
	}
	table_print(&t, stdout);
	putchar('\n');
	admin_puts(table_clean(a, str_trim(total)));
}

static int show(struct bill_command *c, struct err *e)
{
	struct admin *ad = &c->admin;
	struct str target = admin_query(ad, STR("/triton/v1/bill"), "account", c->account);
	struct bill b = { 0 };

	target = admin_query(ad, target, "month", c->month);
	target = admin_query(ad, target, "from", c->from);
	target = admin_query(ad, target, "to", c->to);
	if (admin_do(ad, "GET", target, e) || (!ad->json && admin_decode(ad, bill_fields, &b, e)))
		return -1;
	if (ad->json)
		admin_puts(ad->answer);
	else if (!c->csv)
		print_table(&ad->arena, &b);
	else if (print_csv(&ad->arena, &b, e))
		return -1;
	return fflush(stdout) || ferror(stdout) ? err_sys(e, "cannot write the bill") : 0;
}

static int parse_arguments(struct bill_command *c, int argc, char **argv, struct err *e)
{
	int words = options_parse(bill_options, "bill", argc, argv, c, e);
	const char *values[] = { c->account, c->month, c->from, c->to };
	struct period checked;

	if (words < 0)
		return -1;
	if (words)
		return err_set(e, EINVAL, "unexpected \"%.40s\"; see `triton help bill`", argv[1]);
	if (c->csv && c->admin.json)
		return err_set(e, EINVAL, "give either --csv or --json");
	/* A script's unset variable must not turn one account's bill into everybody's. */
	for (size_t i = 0; i < sizeof(values) / sizeof(values[0]); i++)
		if (values[i] && !*values[i])
			return err_set(e, EINVAL,
			               "--account, --month, --from and --to cannot be empty");
	return period_parse(str_of(c->month), str_of(c->from), str_of(c->to),
	                    clock_wall_ns() / NS_PER_DAY, &checked, e);
}

int tool_bill(int argc, char **argv)
{
	struct bill_command c = { .admin = ADMIN_INIT };
	struct err e = { 0 };

	if (parse_arguments(&c, argc, argv, &e))
		return admin_misuse("bill", e.msg);
	return admin_finish(&c.admin, "bill", show(&c, &e), &e);
}
