#include "tool/retention.h"

#include "base/clock.h"
#include "codec/json.h"
#include "model/kept_log.h"
#include "tool/admin.h"
#include "tool/table.h"

const char retention_usage[] =
	"usage: triton retention show\n"
	"       triton retention set SIZE\n"
	"\n"
	"The logs of your services are kept in the object store for 7 days, up to SIZE\n"
	"after compression (1G at first). Beyond that the oldest lines are deleted.\n"
	"The size 0 deletes all kept lines, and keeps no more.\n";

const struct option retention_options[] = {
	OPTION_VALUE(admin, owner, "account", 0, "LOGIN", "for operators: act on this account"),
	ADMIN_OPTIONS,
	OPTION_END,
};

static int call(struct admin *c, const char *method, const char *size, struct err *e)
{
	struct str target = admin_path(c, "/triton/v1/retention?account=", c->owner, ""), body;
	struct table t = table_make(&c->arena, "DAYS|SIZE|USED|OLDEST");
	struct log_retention is = { 0 };

	if (size)
		target = admin_path(c, arena_printf(&c->arena, "%s&size=", target.p).p, size, "");
	if (admin_call(c, method, target, STR_NONE, &body, e) ||
	    json_decode(&c->arena, body, log_retention_fields, &is, e))
		return -1;
	table_cellf(&t, "%lld", (long long)is.days);
	table_cell(&t, table_size(&c->arena, is.size));
	table_cell(&t, table_size(&c->arena, is.used));
	table_cell(&t, is.since.ns ? table_span(&c->arena,
	                                        (clock_wall_ns() - is.since.ns) / NS_PER_SECOND)
	                           : STR_NONE);
	if (c->json)
		admin_puts(body);
	else
		table_print(&t, stdout);
	return 0;
}

static int show(struct admin *c, char **word, struct err *e)
{
	(void)word;
	return call(c, "GET", NULL, e);
}

static int set(struct admin *c, char **word, struct err *e)
{
	return call(c, "PUT", word[0], e);
}

int tool_retention(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "show", 0, show, 0 },
		{ "set", 1, set, 0 },
		{ 0 },
	};

	return admin_verbs("retention", retention_options, verbs, argc, argv);
}
