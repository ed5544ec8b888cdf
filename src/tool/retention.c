/* `triton retention`: how much of the services' logs is kept. */
#include "model/kept_log.h"
#include "tool/commands.h"
#include "tool/request.h"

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

/* With a size, it sets that first. */
static int show(struct admin *c, char **size, struct err *e)
{
	struct str target = admin_query(c, STR("/triton/v1/retention"), "account", c->owner);
	struct kept_log is = { 0 };

	if (*size)
		target = admin_query(c, target, "size", *size);
	if (admin_ask(c, *size ? "PUT" : "GET", target, kept_log_fields, &is, e))
		return -1;
	admin_report(c, "Logs are kept for %d days, and use %s of %s.", KEPT_LOG_DAYS,
	             table_size(&c->arena, is.bytes).p, table_size(&c->arena, is.size).p);
	return 0;
}

int tool_retention(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "show", 0, show, 0 },
		{ "set", 1, show, 0 },
		{ 0 },
	};

	return admin_verbs("retention", retention_options, verbs, argc, argv);
}
