/* `triton account`: the tenants of the data center. */
#include "tool/admin.h"
#include "tool/commands.h"
#include "tool/verbs.h"
#include "tool/table.h"

#include "codec/json.h"
#include "model/admin.h"
#include "model/grant.h"
#include "model/problem.h"

#include <errno.h>
#include <time.h>

const char account_usage[] =
	"usage: triton account add LOGIN [--key FILE] [--operator] [--containers N] [--memory SIZE] [--disk SIZE] [--addresses N]\n"
	"       triton account list\n"
	"       triton account show LOGIN\n"
	"       triton account limit LOGIN [--containers N] [--memory SIZE] [--disk SIZE] [--addresses N] [--storage SIZE] [--objects N]\n"
	"       triton account disable LOGIN     its keys are refused; containers run on\n"
	"       triton account enable LOGIN\n"
	"       triton account operator LOGIN on|off\n"
	"       triton account allow LOGIN net-admin   its containers may have NET_ADMIN and /dev/net/tun\n"
	"       triton account allow LOGIN nesting     its --privileged containers may mount, and run containers of their own\n"
	"       triton account allow LOGIN overcommit  as with Docker, a limit reserves nothing, and without one a container may use its whole node\n"
	"       triton account deny LOGIN GRANT        containers lose it at their next start; those that nest are killed\n"
	"       triton account domain add LOGIN DOMAIN   the door serves this name, and those below it, for the account\n"
	"       triton account domain remove LOGIN DOMAIN\n"
	"       triton account domain list [LOGIN]\n"
	"       triton account rm LOGIN          with its volumes, objects, images and networks; not while it has containers\n"
	"\n"
	"An account is a login name with SSH public keys. It sees only what it owns.\n"
	"Without limits it can take all room of the data center. Sizes are written as 512m, 96g or 2t; `none` lifts a limit.\n";

const struct option account_options[] = {
	OPTION_VALUE(admin, key, "key", 0, "FILE", "add: its SSH public keys (a .pub or authorized_keys file; - reads it from stdin)"),
	OPTION_SWITCH(admin, operator_, "operator", 0, "add: may administer the data center and use host-level powers (devices, host mounts)"),
	OPTION_VALUE(admin, limits.containers, "containers", 0, "N", "add, limit: containers, stopped ones included"),
	OPTION_VALUE(admin, limits.memory, "memory", 0, "SIZE", "add, limit: the memory of their packages"),
	OPTION_VALUE(admin, limits.disk, "disk", 0, "SIZE", "add, limit: its images, and what its containers and volumes may hold"),
	OPTION_VALUE(admin, limits.addresses, "addresses", 0, "N", "add, limit: containers with an address of a pool"),
	OPTION_VALUE(admin, limits.storage, "storage", 0, "SIZE", "add, limit: its objects, counting every copy"),
	OPTION_VALUE(admin, limits.objects, "objects", 0, "N", "add, limit: objects and directories (default 2000000)"),
	ADMIN_OPTIONS,
	OPTION_END
};

static const char *state_of(const struct account *a)
{
	return a->disabled ? "disabled" : a->operator_ ? "operator" : "active";
}

static struct str when(struct admin *c, int64_t ns)
{
	time_t s = (time_t)(ns / 1000000000);
	struct tm tm;
	char text[32] = "";

	if (ns && localtime_r(&s, &tm))
		strftime(text, sizeof(text), "%Y-%m-%d %H:%M", &tm);
	return arena_str(&c->arena, str_of(text));
}

static struct limits_request limits_given(const struct admin *c)
{
	return (struct limits_request){ str_of(c->limits.containers), str_of(c->limits.memory), str_of(c->limits.disk), str_of(c->limits.addresses),
		str_of(c->limits.storage), str_of(c->limits.objects) };
}

static int account_add(struct admin *c, char **word, struct err *e)
{
	auto_buf body = BUF_INIT(256 << 10);
	struct account_request q = { .login = str_of(word[0]), .operator_ = c->operator_, .limits = limits_given(c) };
	struct account_keys added;
	struct str answer;

	if (c->key && key_file_read(c, c->key, &q.key, e))
		return -1;
	json_encode(&body, account_request_fields, &q);
	if (admin_call(c, "POST", STR("/triton/v1/accounts"), buf_as_str(&body), &answer, e) || key_response_read(c, answer, &added, e))
		return -1;
	if (c->json)
		admin_puts(answer);
	else if (added.n > 1)
		printf("Account %s is there, with the %zu keys of %s.\n", word[0], added.n, c->key);
	else if (c->key)
		printf("Account %s is there, with the key of %s.\n", word[0], c->key);
	else
		printf("Account %s is there. It needs a key before it can be used: triton key add %s FILE\n", word[0], word[0]);
	return 0;
}

static int account_list(struct admin *c, char **word, struct err *e)
{
	struct str answer;
	struct accounts all = { 0 };
	struct table t = table_make(&c->arena, "LOGIN|STATE|CREATED|ID");

	(void)word;
	if (admin_call(c, "GET", STR("/triton/v1/accounts"), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode_list(&c->arena, answer, account_fields, sizeof(*all.v), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		table_cell(&t, all.v[i].login);
		table_cell(&t, str_of(state_of(&all.v[i])));
		table_cell(&t, when(c, all.v[i].created.ns));
		table_cell(&t, all.v[i].id);
	}
	table_print(&t, stdout);
	return 0;
}

static struct str count_text(struct arena *a, int64_t n)
{
	return arena_printf(a, "%lld", (long long)n);
}

static struct str limit_text(struct admin *c, int64_t limit, struct str (*text)(struct arena *a, int64_t n))
{
	return limit ? arena_printf(&c->arena, "limit %s", text(&c->arena, limit).p) : STR("no limit");
}

static const char *grants_text(struct arena *a, const struct account *account)
{
	struct str all = arena_printf(a, "%s%s%s", account->net_admin ? ", " GRANT_NET_ADMIN : "", account->nesting ? ", " GRANT_NESTING : "",
				      account->overcommit ? ", " GRANT_OVERCOMMIT : "");

	return all.n ? all.p + strlen(", ") : "none";
}

static int account_show(struct admin *c, char **word, struct err *e)
{
	struct str answer;
	struct account_detail d = { 0 };
	struct table t = table_make(&c->arena, "  KEY|NAME|ADDED");

	if (admin_call(c, "GET", admin_path(c, "/triton/v1/accounts/", word[0], ""), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode(&c->arena, answer, account_detail_fields, &d, e))
		return -1;
	printf("Account     %.*s (%s)\nId          %.*s\nCreated     %.*s\n",
	       STR_ARG(d.account.login), state_of(&d.account), STR_ARG(d.account.id), STR_ARG(when(c, d.account.created.ns)));
	printf("Containers  %lld, %lld of them running; %s\n", (long long)d.containers, (long long)d.running,
	       limit_text(c, d.account.limits.containers, count_text).p);
	printf("Memory      %s; %s\n", table_size(&c->arena, d.held.memory).p, limit_text(c, d.account.limits.memory, table_size).p);
	printf("Disk        %s; %s\n", table_size(&c->arena, d.held.disk).p, limit_text(c, d.account.limits.disk, table_size).p);
	printf("Addresses   %lld; %s\n", (long long)d.held.addresses, limit_text(c, d.account.limits.addresses, count_text).p);
	printf("Storage     %s; %s\n", table_size(&c->arena, d.held.storage).p, limit_text(c, d.account.limits.storage, table_size).p);
	printf("Objects     %lld; %s\n", (long long)d.held.objects, limit_text(c, d.account.limits.objects ?: OBJECTS_PER_ACCOUNT, count_text).p);
	printf("Grants      %s\n", grants_text(&c->arena, &d.account));
	printf("Images      %lld\nVolumes     %lld\n", (long long)d.images, (long long)d.volumes);
	for (size_t i = 0; i < d.keys.n; i++) {
		table_cellf(&t, "  %.*s", STR_ARG(d.keys.v[i].fingerprint));
		table_cell(&t, d.keys.v[i].name);
		table_cell(&t, when(c, d.keys.v[i].created.ns));
	}
	if (d.keys.n)
		table_print(&t, stdout);
	else
		printf("Keys        none; triton key add %s FILE\n", word[0]);
	return 0;
}

static void excess_warn(const char *login, const char *option, int64_t held, int64_t limit)
{
	if (limit && held > limit)
		fprintf(stderr, "Warning: account %s already has more than its limit of %s. It keeps what it has, but can add no more.\n", login, option);
}

/* A service's next task may not fit although all that the account has now does, so the list of problems is asked as well. */
static int limits_warn(struct admin *c, const char *login, struct err *e)
{
	struct account_detail d = { 0 };
	const struct limits *limit = &d.account.limits;
	struct problem_list all = { 0 };
	struct str answer;

	if (admin_call(c, "GET", admin_path(c, "/triton/v1/accounts/", login, ""), STR_NONE, &answer, e) ||
	    json_decode(&c->arena, answer, account_detail_fields, &d, e))
		return -1;
	excess_warn(login, "--containers", d.held.containers, limit->containers);
	excess_warn(login, "--memory", d.held.memory, limit->memory);
	excess_warn(login, "--disk", d.held.disk, limit->disk);
	excess_warn(login, "--addresses", d.held.addresses, limit->addresses);
	excess_warn(login, "--storage", d.held.storage, limit->storage);
	excess_warn(login, "--objects", d.held.objects, limit->objects);
	if (limit->storage && d.held.storage > limit->storage)
		fprintf(stderr, "Warning: snapshots of its volumes will fail, so a failover would lose more.\n");
	if (admin_call(c, "GET", STR("/triton/v1/problems"), STR_NONE, &answer, e) || json_decode(&c->arena, answer, problem_list_fields, &all, e))
		return -1;
	for (const struct problem *p = all.problems.v; p < all.problems.v + all.problems.n; p++)
		if (str_eq(p->account, d.account.login) && str_contains(p->text, "its limit"))
			fprintf(stderr, "Warning: %.*s: %.*s\n", STR_ARG(table_clean(&c->arena, problem_subject(&c->arena, p))),
			        STR_ARG(table_clean(&c->arena, p->text)));
	return 0;
}

static int account_limit(struct admin *c, char **word, struct err *e)
{
	auto_buf body = BUF_INIT(256 << 10);
	struct limits_request q = limits_given(c);
	struct str answer;

	if (!q.containers.n && !q.memory.n && !q.disk.n && !q.addresses.n && !q.storage.n && !q.objects.n)
		return err_set(e, EINVAL, "say --containers, --memory or --disk, or --addresses, --storage or --objects; `triton account show %s` shows the limits that it has", word[0]);
	json_encode(&body, limits_request_fields, &q);
	if (admin_call(c, "POST", admin_path(c, "/triton/v1/accounts/", word[0], "/limits"), buf_as_str(&body), &answer, e))
		return -1;
	if (account_show(c, word, e))
		return -1;
	fflush(stdout);
	if (limits_warn(c, word[0], e))
		fprintf(stderr, "Warning: the limit is set, but see `triton status` for what no longer fits: %s\n", e->msg);
	return 0;
}

static int account_change(struct admin *c, const char *method, const char *login, const char *suffix, const char *done, struct err *e)
{
	struct str answer;

	if (admin_call(c, method, admin_path(c, "/triton/v1/accounts/", login, suffix), STR_NONE, &answer, e))
		return -1;
	if (!c->json)
		printf("Account %s is %s.\n", login, done);
	return 0;
}

static int account_disable(struct admin *c, char **word, struct err *e)
{
	return account_change(c, "POST", word[0], "/disable", "disabled", e);
}

static int account_enable(struct admin *c, char **word, struct err *e)
{
	return account_change(c, "POST", word[0], "/enable", "enabled", e);
}

static int account_operator(struct admin *c, char **word, struct err *e)
{
	if (strcmp(word[1], "on") == 0)
		return account_change(c, "PUT", word[0], "/operator", "an operator", e);
	if (strcmp(word[1], "off") != 0)
		return err_set(e, EINVAL, "operator takes on or off, not %s", word[1]);
	return account_change(c, "DELETE", word[0], "/operator",
			      "no longer an operator. Containers and volumes that it created with host-level powers keep them until they are removed", e);
}

static int grant_change(struct admin *c, const char *method, char **word, struct err *e)
{
	struct str answer, account = admin_path(c, "/triton/v1/accounts/", word[0], "/grants/");
	struct grant_change done = { 0 };

	if (admin_call(c, method, admin_path(c, arena_cstr(&c->arena, account), word[1], ""), STR_NONE, &answer, e))
		return -1;
	if (c->json)
		return admin_puts(answer), 0;
	if (json_decode(&c->arena, answer, grant_change_fields, &done, e))
		return -1;
	printf("Account %s %s the grant %s.\n", word[0], done.allow ? "has" : "does not have", word[1]);
	if (done.allow && str_is(done.grant, GRANT_OVERCOMMIT))
		printf("From its next start, a container reserves only its --memory-reservation, and without a limit may use its whole node.\n");
	else if (done.running.n && str_is(done.grant, GRANT_OVERCOMMIT))
		printf("These containers keep it until `docker restart`: %.*s\n", STR_ARG(strs_join(&c->arena, &done.running, ' ')));
	else if (done.running.n && str_is(done.grant, GRANT_NESTING))
		printf("These containers are killed, and need the grant and `docker start` to run again: %.*s\n", STR_ARG(strs_join(&c->arena, &done.running, ' ')));
	else if (done.running.n)
		printf("These containers keep it until they stop, and then cannot start: %.*s\n", STR_ARG(strs_join(&c->arena, &done.running, ' ')));
	return 0;
}

static int account_allow(struct admin *c, char **word, struct err *e)
{
	return grant_change(c, "PUT", word, e);
}

static int account_deny(struct admin *c, char **word, struct err *e)
{
	return grant_change(c, "DELETE", word, e);
}

static int account_rm(struct admin *c, char **word, struct err *e)
{
	c->http.stall_ms = -1;                        /* a million objects take minutes */
	return account_change(c, "DELETE", word[0], "", "gone", e);
}

int tool_account(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "add",     1, account_add,     ADMIN_TAKES_KEY | ADMIN_TAKES_OPERATOR | ADMIN_TAKES_LIMITS },
		{ "list",    0, account_list,    0 },
		{ "show",    1, account_show,    0 },
		{ "limit",   1, account_limit,   ADMIN_TAKES_LIMITS },
		{ "disable", 1, account_disable, 0 },
		{ "enable",  1, account_enable,  0 },
		{ "operator", 2, account_operator, 0 },
		{ "allow",   2, account_allow,   0 },
		{ "deny",    2, account_deny,    0 },
		{ "rm",      1, account_rm,      0 },
		{ 0 }
	};

	if (options_first_word_is(account_options, "domain", argc, argv))
		return account_domain_main(argc - 1, argv + 1);
	return admin_verbs("account", account_options, verbs, argc, argv);
}
