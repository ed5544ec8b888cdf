/* `triton billing`: the currency and the price list. */
#include "model/billing/billing.h"
#include "tool/commands.h"
#include "tool/request.h"

const char billing_usage[] =
	"usage: triton billing prices             past, present and future prices\n"
	"       triton billing currency [CODE]    show or set the currency, such as EUR\n"
	"\n"
	"@currency\n"
	"A new currency applies to all open months. Prices are not converted.\n"
	"@prices\n"
	"`triton package price` sets a price, and `triton bill` shows the bill.\n";

const struct option billing_options[] = { ADMIN_OPTIONS, OPTION_END };

/* Prints the response as JSON, or else its currency. */
static int call(struct admin *c, const char *method, struct str target, struct price_list *out,
                struct err *e)
{
	if (admin_ask(c, method, target, price_list_fields, out, e))
		return -1;
	if (c->json)
		admin_puts(c->answer);
	else if (out->currency.n)
		printf("Prices are in %.*s.\n", STR_ARG(table_clean(&c->arena, out->currency)));
	else
		puts("No currency is set; an operator runs `triton billing currency CODE`.");
	return 0;
}

static int billing_currency(struct admin *c, char **word, struct err *e)
{
	struct price_list list = { 0 };

	if (!word[0])
		return call(c, "GET", STR("/triton/v1/prices"), &list, e);
	return call(c, "PUT", admin_path(c, "/triton/v1/currency?code=", word[0], ""), &list, e);
}

static int billing_prices(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "PACKAGE|FROM|>RUNNING PER HOUR|>STOPPED PER HOUR");
	struct price_list list = { 0 };

	(void)word;
	if (call(c, "GET", STR("/triton/v1/prices"), &list, e))
		return -1;
	if (c->json)
		return 0;
	for (size_t i = 0; i < list.prices.n; i++)
		table_row(&t, list.prices.v[i].package, list.prices.v[i].from,
		          list.prices.v[i].running, list.prices.v[i].stopped);
	table_print(&t, stdout);
	return 0;
}

int tool_billing(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "currency", 0, billing_currency, ADMIN_OPTIONAL_WORD },
		{ "prices", 0, billing_prices, 0 },
		{ 0 },
	};

	return admin_verbs("billing", billing_options, verbs, argc, argv);
}
