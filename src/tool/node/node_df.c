/* `triton node df`. */
#include "tool/verbs.h"

#include "model/node/disk_use.h"
#include "tool/request.h"
#include "tool/table.h"

#define ROWS_MAX  20
#define ANSWER_MS 600000

static const char notes[] =
	"\nRun docker as the account of that line: eval \"$(triton env --act-as ACCOUNT)\".\n"
	"A removed container loses the files that it has written outside its volumes, and\n"
	"a service replaces a removed task. If no other node has room for a volume, delete\n"
	"files in it.\n"
	"`docker system df` shows an account's images, and `triton storage status` the\n"
	"snapshots, logs and objects.";

static struct str remedy_of(struct admin *c, const struct disk_use *use)
{
	if (!str_is(use->kind, "volume"))
		return arena_printf(&c->arena, "docker rm -f %.*s", STR_ARG(use->name));
	return arena_printf(&c->arena, "triton volume move %.*s --account %.*s%s%s",
	                    STR_ARG(use->name), STR_ARG(use->account), c->as ? " --as " : "",
	                    c->as ?: "");
}

int node_df(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, ">SIZE|KIND|ACCOUNT|TO FREE IT");
	struct disk_uses all = { 0 };

	c->http.answer_ms = ANSWER_MS;
	if (admin_get_list(c, admin_path(c, "/triton/v1/nodes/", word[0], "/df"), disk_use_fields,
	                   &all, e))
		return -1;
	if (c->json) {
		admin_puts(c->answer);
		return 0;
	}
	for (size_t i = 0; i < all.n && i < ROWS_MAX; i++) {
		const struct disk_use *use = &all.v[i];

		table_row(&t, use->bytes < 0 ? STR("?") : table_size(&c->arena, use->bytes),
		          use->kind, use->account, remedy_of(c, use));
	}
	table_print(&t, stdout);
	if (all.n > ROWS_MAX)
		printf("%zu smaller ones are left out; --json lists all.\n", all.n - ROWS_MAX);
	puts(notes);
	return 0;
}
