#include "tool/retention.h"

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

/* With a size, it sets that first. */
static int show(struct admin *c, char **size, struct err *e)
{
	struct str target =
		admin_path(c, "/triton/v1/retention?account=", c->owner, *size ? "&size=" : "");
	struct kept_log is = { 0 };
	struct str body;

	if (admin_call(c, *size ? "PUT" : "GET", admin_path(c, target.p, *size, ""), STR_NONE,
	               &body, e) ||
	    json_decode(&c->arena, body, kept_log_fields, &is, e))
		return -1;
	if (c->json)
		admin_puts(body);
	else
		printf("Logs are kept for %d days, and use %s of %s.\n", KEPT_LOG_DAYS,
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
