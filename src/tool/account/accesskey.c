/* `triton accesskey`: keys for S3 clients. */
#include "model/account/accesskey.h"
#include "base/clock.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>

#define ROUTE "/triton/v1/accesskeys"

const char accesskey_usage[] =
	"usage: triton accesskey add [USER]\n"
	"       triton accesskey list\n"
	"       triton accesskey remove ID\n"
	"\n"
	"Keys for S3 clients, whose endpoint is the MANTA_URL of `triton env`.\n"
	"@add\n"
	"`add` prints the secret once, as lines for a shell. A key for one of the\n"
	"account's users can do what that user's default roles allow.\n";

const struct option accesskey_options[] = {
	OPTION_VALUE(admin, owner, "account", 0, "LOGIN", "for operators: act on this account"),
	ADMIN_OPTIONS,
	ACT_AS_OPTION(admin, act_as),
	OPTION_END,
};

static int add(struct admin *c, char **word, struct err *e)
{
	struct str target = admin_query(c, STR(ROUTE), "account", c->owner);
	struct accesskey k = { 0 };

	/* A script's unset variable must not get a key with more rights. */
	if ((word[0] && !*word[0]) || (c->owner && !*c->owner))
		return err_set(e, EINVAL, "USER and --account cannot be empty");
	if (admin_ask(c, "POST", admin_query(c, target, "user", word[0]), accesskey_fields, &k, e))
		return -1;
	if (!str_is_name(k.id, 1, 128) || !str_is_name(k.secret, 1, 128))
		return err_set(e, EPROTO, "the server sent a key that is not safe in a shell");
	admin_report(c, "export AWS_ACCESS_KEY_ID=%.*s\nexport AWS_SECRET_ACCESS_KEY=%.*s\n",
	             STR_ARG(k.id), STR_ARG(k.secret));
	return fflush(stdout) ? err_sys(e, "cannot write the key") : 0;
}

static int list(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "ID|USER|AGE|DESCRIPTION");
	struct accesskeys all = { 0 };

	(void)word;
	if (admin_get_list(c, admin_query(c, STR(ROUTE), "account", c->owner), accesskey_fields,
	                   &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		table_row(&t, all.v[i].id, all.v[i].user,
		          table_span(&c->arena,
		                     (clock_wall_ns() - all.v[i].created.ns) / NS_PER_SECOND),
		          all.v[i].description);
	admin_report_table(c, &t);
	return 0;
}

static int remove_key(struct admin *c, char **word, struct err *e)
{
	struct str target = admin_path(c, ROUTE "/", word[0], "");

	return admin_do(c, "DELETE", admin_query(c, target, "account", c->owner), e);
}

int tool_accesskey(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "add", 0, add, ADMIN_OPTIONAL_WORD },
		{ "list", 0, list, 0 },
		{ "remove", 1, remove_key, 0 },
		{ 0 },
	};

	return admin_verbs("accesskey", accesskey_options, verbs, argc, argv);
}
