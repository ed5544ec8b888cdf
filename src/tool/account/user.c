/* `triton user`: keys with limited rights, for colleagues and for CI. */
#include "model/account/user.h"
#include "tool/account/invite.h"
#include "tool/commands.h"
#include "tool/request.h"
#include "tool/verbs.h"

#include <errno.h>

#define ROUTE "/triton/v1/users"

#define HOST_PROMISE                                                                     \
	"With --host, the key cannot take other host names, or change other projects'\n" \
	"services. That does not keep their data or code from whoever holds the key.\n"  \
	"For that, give them another account.\n"

const char user_usage[] =
	"usage: triton user add NAME --role ROLE --key FILE [--host NAME]...\n"
	"       triton user list\n"
	"       triton user remove NAME\n"
	"\n"
	"@add\n"
	"Gives a colleague or a CI job a key of their own to your account.\n"
	"`add` prints what they have to type. The roles are:\n"
	"\n"
	"  admin      everything that a user can do, also managing users\n"
	"  deploy     build and deploy, but delete no volume or snapshot\n"
	"  read-only  list and inspect, and read logs and objects\n"
	"\n" HOST_PROMISE "\n"
	"@remove\n"
	"A removed user's keys stop working at once. The services that the user has\n"
	"deployed keep running.\n";

struct user_flags {
	struct admin admin;
	const char *role, *host;
};

const struct option user_options[] = {
	OPTION_VALUE(user_flags, role, "role", 0, "ROLE", "add: admin, deploy or read-only"),
	OPTION_VALUE(user_flags, admin.key, "key", 0, "FILE",
	             "add: the user's SSH public key; - reads it from stdin"),
	OPTION_VALUE(user_flags, host, "host", 0, "NAME",
	             "add: limit the role deploy to this name at the door; may be repeated"),
	OPTION_VALUE(user_flags, admin.owner, "account", 0, "LOGIN",
	             "for operators: act on this account"),
	ADMIN_TARGET_AT(user_flags, admin.run_dir, admin.as),
	ACT_AS_OPTION(user_flags, admin.act_as),
	OPTION_SWITCH(user_flags, admin.json, "json", 0, "print JSON"),
	OPTION_END,
};

static int add(struct admin *c, struct user_request *q, struct err *e)
{
	struct user_summary user = { 0 };

	if (key_file_read(c, c->key, &q->key, e) ||
	    admin_send(c, "POST", admin_query(c, STR(ROUTE), "account", c->owner),
	               user_request_fields, q, e) ||
	    admin_decode(c, user_summary_fields, &user, e))
		return -1;
	admin_report(c, "User %.*s has the role %.*s. %s%s", STR_ARG(user.name), STR_ARG(q->role),
	             invite_text(c, (struct invitee){ user.account, .cloudapi = user.cloudapi,
	                                              user.ca_fingerprint, user.client }),
	             q->hosts.n ? HOST_PROMISE : "");
	return 0;
}

static int list(struct admin *c, struct err *e)
{
	struct arena *a = &c->arena;
	struct table t = table_make(a, "NAME|ROLES|HOSTS|KEYS");
	struct user_summaries all = { 0 };

	if (admin_get_list(c, admin_query(c, STR(ROUTE), "account", c->owner), user_summary_fields,
	                   &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		table_row(&t, all.v[i].name, strs_join(a, &all.v[i].roles, ','),
		          strs_join(a, &all.v[i].hosts, ','), strs_join(a, &all.v[i].keys, ','));
	admin_report_table(c, &t);
	return 0;
}

static int remove_user(struct admin *c, const char *name, struct err *e)
{
	struct str target = admin_path(c, ROUTE "/", name, "");
	struct user_summary was = { 0 };

	if (admin_ask(c, "DELETE", admin_query(c, target, "account", c->owner), user_summary_fields,
	              &was, e))
		return -1;
	admin_report(c, "User %s is removed, and its keys no longer work.\n", name);
	for (size_t i = 0; i < was.added_keys.n && !c->json; i++)
		printf("The key %s, which it had added to the account, is removed too.\n",
		       table_clean(&c->arena, was.added_keys.v[i]).p);
	return 0;
}

int tool_user(int argc, char **argv)
{
	auto_arena a = ARENA_INIT;
	struct user_request q = { .hosts = options_take_repeated(&a, "--host", &argc, argv) };
	struct user_flags flags = { 0 };
	struct admin *c = &flags.admin;
	struct err e = { 0 };
	int words = options_parse(user_options, "user", argc, argv, &flags, &e);
	struct str verb = words > 0 ? str_of(argv[1]) : STR("");
	bool has_name = words == 2 && *argv[2];

	if (words < 0)
		return admin_misuse("user", e.msg);
	if (c->owner && !*c->owner)
		return usage_error("user", "--account cannot be empty");
	if (str_is(verb, "add")) {
		if (!has_name || !flags.role || !c->key)
			return usage_error("user", "add needs one NAME, --role and --key");
		q.name = str_of(argv[2]);
		q.role = str_of(flags.role);
		return admin_finish(c, "user", add(c, &q, &e), &e);
	}
	if (flags.role || c->key || q.hosts.n)
		return usage_error("user", "only add takes --role, --key and --host");
	if ((str_is(verb, "list") || str_is(verb, "ls")) && words == 1)
		return admin_finish(c, "user", list(c, &e), &e);
	if ((str_is(verb, "remove") || str_is(verb, "rm")) && has_name)
		return admin_finish(c, "user", remove_user(c, argv[2], &e), &e);
	return usage_error("user", "the subcommands are add NAME, list and remove NAME");
}
