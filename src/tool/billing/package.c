/* `triton package`: the sizes that containers can have. */
#include "tool/admin.h"
#include "tool/commands.h"
#include "tool/verbs.h"
#include "tool/table.h"
#include "tool/verbs.h"

#include "codec/json.h"
#include "model/admin.h"
#include "model/billing/billing.h"
#include "model/billing/package.h"

#include <errno.h>
#include <stdlib.h>

const char package_usage[] =
	"usage: triton package list\n"
	"       triton package add NAME MEMORY     what no flag says follows from the memory\n"
	"       triton package remove NAME         containers keep what they have\n"
	"       triton package price NAME PRICE    per hour of running, such as 0.026\n"
	"\n"
	"docker run -m 3g takes the smallest package that has as much; --label com.joyent.package=NAME takes that one.\n"
	"@add\n"
	"Sizes are written as 512m, 96g or 2t.\n";

const struct option package_options[] = {
	OPTION_VALUE_OF("add", admin, size.cpus, "cpus", 0, "N", "add: CPUs on a full node, such as 1.5; on an idle one eight times as many may be used"),
	OPTION_VALUE_OF("add", admin, size.swap, "swap", 0, "SIZE", "add: on top of the memory"),
	OPTION_VALUE_OF("add", admin, size.disk, "disk", 0, "SIZE", "add: what a container may write, where there are disk quotas"),
	OPTION_VALUE_OF("add", admin, size.pids, "pids", 0, "N", "add: processes and threads"),
	OPTION_VALUE_OF("add", admin, size.io_weight, "io-weight", 0, "N", "add: 10 to 1000, its part of a busy disk"),
	OPTION_VALUE_OF("price", admin, price.stopped, "stopped", 0, "PRICE", "price: per hour of a container that does not run (default 0)"),
	OPTION_VALUE_OF("price", admin, price.from, "from", 0, "DAY", "price: today, or a day (UTC) such as 2026-11-01 (default tomorrow)"),
	ADMIN_OPTIONS,
	OPTION_END
};

static int by_memory(const void *x, const void *y)
{
	const struct package *a = x, *b = y;

	return a->memory != b->memory ? (a->memory > b->memory) - (a->memory < b->memory) : str_cmp(a->name, b->name);
}

/* On stderr, for scripts read the table. The list is right also when the nodes cannot be asked. */
static void warn_of_idle_weights(struct admin *c)
{
	struct status s = { 0 };
	struct str answer;
	struct err ignored;

	fflush(stdout);
	if (admin_call(c, "GET", STR("/triton/v1/status"), STR_NONE, &answer, &ignored) == 0 &&
	    json_decode(&c->arena, answer, status_fields, &s, &ignored) == 0)
		io_weights_warn(&c->arena, &s.nodes, stderr);
}

static int package_list(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "NAME|>MEMORY|>SWAP|>CPUS|>DISK|>PROCESSES|>I/O WEIGHT");
	struct packages all = { 0 };
	struct str answer;

	(void)word;
	if (admin_call(c, "GET", STR("/triton/v1/packages"), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode_list(&c->arena, answer, package_fields, sizeof(*all.v), &all, e))
		return -1;
	qsort(all.v, all.n, sizeof(*all.v), by_memory);
	for (size_t i = 0; i < all.n; i++) {
		const struct package *p = &all.v[i];

		table_cell(&t, p->name);
		table_cell(&t, table_size(&c->arena, p->memory));
		table_cell(&t, table_size(&c->arena, p->swap));
		table_cellf(&t, "%.4g", (double)p->nano_cpus / 1e9);
		table_cell(&t, table_size(&c->arena, p->disk));
		table_cellf(&t, "%lld", (long long)p->pids);
		table_cellf(&t, "%lld", (long long)p->io_weight);
	}
	table_print(&t, stdout);
	warn_of_idle_weights(c);
	return 0;
}

static int package_add(struct admin *c, char **word, struct err *e)
{
	struct package_request q = { str_of(word[0]), str_of(word[1]), str_of(c->size.swap), str_of(c->size.cpus), str_of(c->size.disk),
		str_of(c->size.pids), str_of(c->size.io_weight) };
	auto_buf body = BUF_INIT(64 << 10);
	struct str answer;

	json_encode(&body, package_request_fields, &q);
	if (admin_call(c, "POST", STR("/triton/v1/packages"), buf_as_str(&body), &answer, e))
		return -1;
	if (c->json)
		admin_puts(answer);
	else
		printf("Package %s is there.\n", word[0]);
	return 0;
}

static int package_remove(struct admin *c, char **word, struct err *e)
{
	struct str answer;

	if (admin_call(c, "DELETE", admin_path(c, "/triton/v1/packages/", word[0], ""), STR_NONE, &answer, e))
		return -1;
	if (!c->json)
		printf("Package %s is gone.\n", word[0]);
	return 0;
}

static int package_price(struct admin *c, char **word, struct err *e)
{
	struct price_text p = { .package = str_of(word[0]), .running = str_of(word[1]),
		.stopped = str_of(c->price.stopped), .from = str_of(c->price.from) };
	auto_buf body = BUF_INIT(1 << 20);
	struct str answer;

	if ((p.stopped.p && !p.stopped.n) || (p.from.p && !p.from.n))
		return err_set(e, EINVAL, "--stopped and --from cannot be empty");
	json_encode(&body, price_text_fields, &p);
	if (admin_call(c, "POST", STR("/triton/v1/prices"), buf_as_str(&body), &answer, e) ||
	    json_decode(&c->arena, answer, price_text_fields, &p, e))
		return -1;
	if (c->json)
		admin_puts(answer);
	else
		printf("From %.*s 00:00 UTC, %s costs %.*s per hour running and %.*s stopped.\n%s",
		       STR_ARG(p.from), word[0], STR_ARG(p.running), STR_ARG(p.stopped),
		       c->price.from ? "" : "To include today, add --from today.\n");
	missing_prices_warn(c);
	return 0;
}

int tool_package(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "list",   0, package_list,   0 },
		{ "add",    2, package_add, 0 },
		{ "remove", 1, package_remove, 0 },
		{ "price",  2, package_price, 0 },
		{ 0 }
	};

	return admin_verbs("package", package_options, verbs, argc, argv);
}
