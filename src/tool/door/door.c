/* `triton door`, and what `triton account` and `triton datacenter` set for it. */
#include "tool/verbs.h"

#include "base/clock.h"
#include "base/find.h"
#include "base/map_values.h"
#include "codec/json_format.h"
#include "codec/text.h"
#include "model/door/door_dns.h"
#include "model/messages.h"
#include "tool/image/system_images.h"
#include "tool/request.h"

#include <errno.h>

#define PATH     "/triton/v1/door"
#define POLL_MS  200
#define WAIT_MS  120000
#define DNS_MS   10000
#define FILE_MAX (64 << 10)

const char door_usage[] =
	"usage: triton door status\n"
	"       triton door log [-f] [--tail N] [NAME]\n"
	"       triton door enable [--domain DOMAIN] [--address IP] [--email ADDRESS] "
	"[--acme URL] [--acme-ca FILE] [--acme-eab FILE] "
	"[--connections N] [--trusted-proxy CIDR,...] [--dns NAME]\n"
	"       triton door renew NAME\n"
	"       triton door disable\n"
	"\n"
	"The door serves HTTPS on every manager for services and containers that have the "
	"label\n" LABEL_HTTP_HOST "=NAME.\n"
	"@status\n"
	"`status` shows your routes.\n"
	"@log\n"
	"`log` shows the last requests to your routes.\n"
	"@renew\n"
	"`renew` replaces the certificate of a route now.\n"
	"@enable, disable\n"
	"Only operators can enable or disable the door.\n"
	"\n"
	"@enable\n"
	"`enable` again changes the settings that you name (`none` clears one), retries failed\n"
	"orders, and moves to the newest image of `triton system add`. Certificates come from\n"
	"Let's Encrypt unless you give --acme; by enabling the door you accept the CA's terms.\n";

const struct option door_options[] = {
	OPTION_VALUE_OF("enable", admin, door.domain, "domain", 0, "DOMAIN",
	                "enable: each account may use the names below LOGIN.DOMAIN"),
	OPTION_VALUE_OF("enable", admin, door.address, "address", 0, "IP",
	                "enable: serve on this address of a pool, which moves when a node fails"),
	OPTION_VALUE_OF("enable", admin, door.email, "email", 0, "ADDRESS",
	                "enable: the contact for the CA"),
	OPTION_VALUE_OF(
		"enable", admin, door.acme, "acme", 0, "URL",
		"enable: the CA's ACME directory; none: certificates come only from secrets"),
	OPTION_VALUE_OF("enable", admin, door.acme_ca, "acme-ca", 0, "FILE",
	                "enable: the root certificate of a private ACME server, in PEM"),
	OPTION_VALUE_OF("enable", admin, door.acme_eab, "acme-eab", 0, "FILE",
	                "enable: the CA's external account binding, as KEYID:KEY"),
	OPTION_VALUE_OF("enable", admin, door.connections, "connections", 0, "N",
	                "enable: the most that each door takes (default 20000)"),
	OPTION_VALUE_OF(
		"enable", admin, door.proxies, "trusted-proxy", 0, "CIDR,...",
		"enable: believe the X-Forwarded-For of a CDN or load balancer at these addresses"),
	OPTION_VALUE_OF("enable", admin, door.dns, "dns", 0, "NAME",
	                "enable: the managers answer for this name with the doors that are up"),
	OPTION_SWITCH_OF("log", admin, follow, "follow", 'f', "log: wait for new requests"),
	OPTION_VALUE_OF("log", admin, tail, "tail", 'n', "N",
	                "log: the last N requests (default 100)"),
	ADMIN_OPTIONS,
	ACT_AS_OPTION(admin, act_as),
	OPTION_END,
};

static int fetch(struct admin *c, struct door_status *out, struct err *e)
{
	*out = (struct door_status){ 0 };
	return admin_ask(c, "GET", STR(PATH), door_status_fields, out, e);
}

static void print_nodes(struct admin *c, const struct door_status *s)
{
	struct table t = table_make(&c->arena, "NODE|STATE|PROBLEM");

	for (size_t i = 0; i < s->nodes.n; i++)
		table_row(&t, s->nodes.v[i].name, s->nodes.v[i].state,
		          s->nodes.v[i].problem.n ? s->nodes.v[i].problem
		                                  : s->nodes.v[i].plan_problem);
	putchar('\n');
	table_print(&t, stdout);
}

static struct str problem_of(struct arena *a, const struct route_status *r)
{
	return arena_printf(a, "%.*s%s", STR_ARG(r->problem),
	                    next_order_text(a, r->next_order, clock_wall_ns()));
}

static void print_routes(struct admin *c, const struct door_status *s)
{
	struct table t = table_make(&c->arena, "NAME|ACCOUNT|READY|CERTIFICATE|PROBLEM");

	for (const struct route_status *r = s->routes.v; r < s->routes.v + s->routes.n; r++) {
		int64_t left_s = (r->expires.ns - clock_wall_ns()) / NS_PER_SECOND;

		table_row(&t,
		          arena_printf(&c->arena, "%.*s%.*s", STR_ARG(r->name),
		                       STR_ARG(r->options.path)),
		          r->account.n ? r->account : STR("(the APIs)"));
		if (r->asleep)
			table_cell(&t, STR("asleep"));
		else if (r->account.n)
			table_cellf(&t, "%d/%d", (int)r->ready, (int)r->backends);
		else
			table_cell(&t, STR_NONE);
		if (r->secret.n)
			table_cellf(&t, "secret %.*s", STR_ARG(r->secret));
		else if (left_s > 0)
			table_cellf(&t, "valid for %.*s", STR_ARG(table_span(&c->arena, left_s)));
		else
			table_cell(&t, r->expires.ns ? STR("expired") : STR_NONE);
		table_cell(&t, problem_of(&c->arena, r));
	}
	putchar('\n');
	table_print(&t, stdout);
}

static void print_dns(struct admin *c, const struct door_status *s)
{
	struct strs records = { 0 };

	printf("Its name is %.*s, for your sites' CNAME records.\n",
	       STR_ARG(table_clean(&c->arena, s->dns_name)));
	for (size_t i = 0; i < s->dns_servers.n; i++)
		door_dns_delegation(&c->arena, s->dns_name, s->dns_servers.v[i], &records);
	if (records.n)
		puts("That name needs these records at your DNS provider:");
	for (size_t i = 0; i < records.n; i++)
		printf("  %.*s\n", STR_ARG(table_clean(&c->arena, records.v[i])));
	if (s->dns_silent.n)
		printf("These managers do not answer for it, since they cannot open port 53: "
		       "%.*s\n",
		       STR_ARG(table_clean(&c->arena, strs_join(&c->arena, &s->dns_silent, ' '))));
}

static void print(struct admin *c, const struct door_status *s)
{
	char date[RFC3339_MAX];

	if (c->json) {
		admin_puts(c->answer);
		return;
	}
	if (s->enabled)
		printf("The door is on, at ports 80 and 443 of %.*s.\n",
		       STR_ARG(s->address.n ? s->address : STR("every manager")));
	else
		puts("The door is off.");
	if (s->enabled && s->dns_name.n)
		print_dns(c, s);
	if (s->domains.n)
		printf("Your domains: %.*s\n", STR_ARG(strs_join(&c->arena, &s->domains, ' ')));
	if (s->proxies.n)
		printf("Trusted proxies: %.*s\n", STR_ARG(strs_join(&c->arena, &s->proxies, ' ')));
	if (s->image.built.ns > 0)
		printf("Its image was built on %.10s.\n", clock_rfc3339(s->image.built.ns, date).p);
	if (s->problem.n)
		printf("Its last update failed: %.*s\n",
		       STR_ARG(table_clean(&c->arena, s->problem)));
	if (s->wildcard_problem.n)
		printf("No wildcard certificate: %.*s\n",
		       STR_ARG(table_clean(&c->arena, s->wildcard_problem)));
	if (s->down.n)
		printf("These nodes are down, so their doors follow no change: %.*s\n",
		       STR_ARG(table_clean(&c->arena, strs_join(&c->arena, &s->down, ' '))));
	if (s->former_accounts)
		puts("The ACME account from before the rotation is not deactivated yet.");
	if (s->nodes.n)
		print_nodes(c, s);
	if (s->routes.n)
		print_routes(c, s);
}

static int door_status(struct admin *c, char **word, struct err *e)
{
	struct door_status now;

	(void)word;
	if (fetch(c, &now, e))
		return -1;
	print(c, &now);
	return 0;
}

/* 1: done; 0: not yet; -1: it has failed. */
typedef int verdict_fn(const struct door_status *s, struct str name, struct err *e);

static int await(struct admin *c, verdict_fn *verdict, struct str name, struct door_status *now,
                 struct err *e)
{
	int64_t until_ms = clock_mono_ms() + WAIT_MS;
	int done;

	while ((done = fetch(c, now, e) ?: verdict(now, name, e)) == 0) {
		if (clock_mono_ms() > until_ms)
			return err_set(e, ETIMEDOUT,
			               "this takes long, and goes on; see `triton door status`");
		clock_sleep_ms(POLL_MS);
	}
	return done < 0 ? -1 : 0;
}

static int doors_serve(const struct door_status *s, struct str name, struct err *e)
{
	(void)name;
	for (size_t i = 0; i < s->nodes.n; i++)
		if (s->nodes.v[i].problem.n)
			return err_set(
				e, EIO,
				"the door is on, but cannot start on %.*s: %.*s; it keeps trying",
				STR_ARG(s->nodes.v[i].name.n ? s->nodes.v[i].name
			                                     : STR("any node")),
				STR_ARG(s->nodes.v[i].problem));
	if (s->problem.n)
		return err_set(e, EIO, "%.*s; see `docker service logs " DOOR_NAME "` as operator",
		               STR_ARG(s->problem));
	return s->settled;
}

static int file_setting(struct admin *c, const char *path, struct str *out, struct err *e)
{
	*out = str_of(path);
	if (!out->n || str_is(*out, "none"))
		return 0;
	if (admin_file(c, path, FILE_MAX, out, e) || text_decode(&c->arena, *out, out, e))
		return -1;
	return out->n ? 0 : err_set(e, EINVAL, "%s is empty", path);
}

/* An earlier release ignores the setting. */
static int await_dns(struct admin *c, struct door_status *now, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + DNS_MS;

	if (!c->door.dns || strcmp(c->door.dns, "none") == 0)
		return 0;
	if (!now->dns_name.n)
		return err_set(e, ENOTSUP, "--dns " MSG_UPGRADE_UNFINISHED);
	while (now->dns_silent.n && clock_mono_ms() < until_ms) {
		clock_sleep_ms(POLL_MS);
		if (fetch(c, now, e))
			return -1;
	}
	if (!now->dns_silent.n)
		return 0;
	return err_set(e, EADDRINUSE,
	               "the name is set, but %.*s cannot open port 53, and keeps trying; stop the "
	               "program that has it there",
	               STR_ARG(now->dns_silent.v[0]));
}

static int door_enable(struct admin *c, char **word, struct err *e)
{
	struct door_request in = { str_of(c->door.address),
		                   str_of(c->door.domain),
		                   str_of(c->door.acme),
		                   .email = str_of(c->door.email),
		                   .connections = str_of(c->door.connections),
		                   .proxies = str_of(c->door.proxies),
		                   .dns_name = str_of(c->door.dns) };
	struct door_status now;

	(void)word;
	if (c->door.dns && !*c->door.dns)
		return err_set(e, EINVAL, "--dns takes a name such as door.example.com, or none");
	if (file_setting(c, c->door.acme_ca, &in.acme_ca, e) ||
	    file_setting(c, c->door.acme_eab, &in.acme_eab, e) ||
	    system_image_send(c, "door", PATH, door_request_fields, &in, e) || fetch(c, &now, e))
		return -1;
	/* The door of a lost node never serves, and that is when the name is needed most. */
	if (!(c->door.dns && now.down.n) && await(c, doors_serve, STR_NONE, &now, e))
		return -1;
	if (await_dns(c, &now, e))
		return -1;
	print(c, &now);
	return 0;
}

int door_update(struct admin *c, struct err *e)
{
	struct door_status now;

	return admin_send(c, "PUT", STR(PATH), door_request_fields, &(struct door_request){ 0 }, e)
	               ?: await(c, doors_serve, STR_NONE, &now, e);
}

/* An empty `name` stands for the APIs', for which any certificate will do. */
static int certified(const struct door_status *s, struct str name, struct err *e)
{
	const struct route_status *r = FIND_BY(&s->routes, name, name.n ? name : s->api_name);
	auto_arena a = ARENA_INIT;

	if (!r || (!name.n && r->expires.ns))
		return 1;
	if (r->ordering || str_is(r->problem, DOOR_NOT_YET))
		return 0;
	if (!r->problem.n)
		return 1;
	return err_set(e, EIO, "%s: %s",
	               r->expires.ns ? "it keeps its old certificate" : "no certificate so far",
	               problem_of(&a, r).p);
}

static int door_renew(struct admin *c, char **word, struct err *e)
{
	struct door_status now;
	struct str name;

	if (door_host_parse(&c->arena, str_of(word[0]), &name, e) ||
	    admin_do(c, "POST", admin_path(c, PATH "/renew/", word[0], ""), e) ||
	    await(c, certified, name, &now, e))
		return -1;
	admin_report(c, "%.*s has a new certificate.", STR_ARG(name));
	return 0;
}

static int door_disable(struct admin *c, char **word, struct err *e)
{
	return admin_do(c, "DELETE", STR(PATH), e) ?: door_status(c, word, e);
}

static void log_print(struct admin *c, struct arena *a, struct str line)
{
	struct str rest = line, f[8];

	for (size_t i = 0; i < sizeof f / sizeof *f; i++)
		str_cut(rest, ' ', &f[i], &rest);
	if (c->json)
		line = json_format(a,
		                   "{'time':'%.*s','account':'%.*s','route':'%.*s','client':'%.*s',"
		                   "'status':%.*s,'milliseconds':%.*s,'bytes':%.*s,"
		                   "'method':'%.*s','target':'%.*s'}",
		                   STR_ARG(f[0]), STR_ARG(f[1]), STR_ARG(f[2]), STR_ARG(f[3]),
		                   STR_ARG(f[4]), STR_ARG(f[5]), STR_ARG(f[6]), STR_ARG(f[7]),
		                   STR_ARG(rest));
	admin_puts(table_clean(a, line));
}

/* To follow, it asks each second and prints the lines that the last answer did not have. */
static int door_log(struct admin *c, char **word, struct err *e)
{
	struct str target = admin_path(c, PATH "/log?name=", word[0], "");
	uint64_t tail = 100;
	auto_map seen = { 0 };

	if (c->tail && !str_to_u64(str_of(c->tail), &tail))
		return err_set(e, EINVAL, "--tail takes a number of requests");
	for (;; tail = UINT64_MAX, clock_sleep_ms(1000)) {
		auto_arena a = ARENA_INIT;
		auto_map before = seen;
		struct strs lines = { 0 };
		struct str text, line;

		seen = (struct map){ 0 };
		if (admin_open(c, "GET", target, STR_NONE, e) ||
		    http_body(&c->http, &a, 16 << 20, &text, e))
			return -1;
		while (str_cut(text, '\n', &line, &text)) {
			map_count_set(&seen, line, 1);
			if (!map_count(&before, line))
				strs_add(&a, &lines, line);
		}
		for (size_t i = lines.n > tail ? lines.n - tail : 0; i < lines.n; i++)
			log_print(c, &a, lines.v[i]);
		if (fflush(stdout) || !c->follow)
			return 0;
	}
}

int tool_door(int argc, char **argv)
{
	static const struct admin_verb verbs[] = {
		{ "status", 0, door_status, 0 },   { "log", 0, door_log, ADMIN_OPTIONAL_WORD },
		{ "enable", 0, door_enable, 0 },   { "renew", 1, door_renew, 0 },
		{ "disable", 0, door_disable, 0 }, { 0 },
	};

	return admin_verbs("door", door_options, verbs, argc, argv);
}

/* --- the APIs' certificate --- */

int door_certificate_set(struct admin *c, const char *name, struct err *e)
{
	struct door_status now;

	if (admin_do(c, "PUT", admin_path(c, PATH "/certificate/", name, ""), e) ||
	    await(c, certified, STR_NONE, &now, e))
		return -1;
	admin_report(c, "certificate   %.*s", STR_ARG(now.api_name.n ? now.api_name : STR("none")));
	return 0;
}

/* --- domains --- */

static int domain_list(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "DOMAIN|ACCOUNT");
	struct domain_list list = { 0 };

	if (admin_ask(c, "GET", admin_path(c, "/triton/v1/domains?account=", word[0], ""),
	              domain_list_fields, &list, e))
		return -1;
	for (size_t i = 0; i < list.domains.n; i++)
		table_row(&t, list.domains.v[i].key, list.domains.v[i].val);
	admin_report_table(c, &t);
	return 0;
}

static int domain_change(struct admin *c, const char *method, const char *verb, char **word,
                         struct err *e)
{
	struct str account = admin_path(c, "/triton/v1/accounts/", word[0], "/domains/");

	if (admin_do(c, method, admin_path(c, account.p, word[1], ""), e))
		return -1;
	if (c->json)
		return domain_list(c, word, e);
	printf("Account %s %s use %s and the names below it.\n", word[0], verb, word[1]);
	return 0;
}

static int domain_add(struct admin *c, char **word, struct err *e)
{
	return domain_change(c, "PUT", "may", word, e);
}

static int domain_remove(struct admin *c, char **word, struct err *e)
{
	return domain_change(c, "DELETE", "may no longer", word, e);
}

int account_domain_main(int argc, char **argv)
{
	static const struct option options[] = { ADMIN_OPTIONS, OPTION_END };
	static const struct admin_verb verbs[] = {
		{ "add", 2, domain_add, 0 },
		{ "list", 0, domain_list, ADMIN_OPTIONAL_WORD },
		{ "remove", 2, domain_remove, 0 },
		{ 0 },
	};

	return admin_verbs("account", options, verbs, argc, argv);
}
