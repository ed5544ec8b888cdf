/* `triton network`: the pools from which containers get an address of their own. */
#include "base/clock.h"
#include "model/network/address_use.h"
#include "model/network/pool.h"
#include "tool/commands.h"
#include "tool/request.h"

#include <errno.h>

#define NETWORKS       "/triton/v1/networks"
#define REPORT_WAIT_MS 10000

struct network_flags {
	struct admin admin;
	struct {
		const char *subnet, *gateway, *range, *subnet6, *gateway6, *range6;
		const char *interface, *vlan, *nodes, *accounts;
		bool local, is_default;
	} add;
};

const char network_usage[] =
	"usage: triton network add NAME --subnet CIDR [--gateway IP] --range FIRST-LAST\n"
	"       triton network list\n"
	"       triton network show NAME\n"
	"       triton network remove NAME\n"
	"       triton network who ADDRESS [--port PORT] [--at TIME]   the accounts that had it\n"
	"\n"
	"With an address pool, each new container with -p 80:80 or -P gets its own\n"
	"address on the LAN.\n"
	"@add\n"
	"Choose a range that no DHCP server gives out. The label\n"
	"triton.network.public=NAME picks a pool; =none publishes on the nodes.\n";

#define ADD_VALUE(member, value, help) \
	OPTION_VALUE(network_flags, add.member, #member, 0, value, "add: " help)

#define AT_OPTION(type, at)                               \
	OPTION_VALUE_OF("who", type, at, "at", 0, "TIME", \
	                "who: at 2027-01-05T09:30:00Z, or 2h for two hours ago")
#define PORT_OPTION(type, port)                               \
	OPTION_VALUE_OF("who", type, port, "port", 0, "PORT", \
	                "who: the source port, for a node's address")

const struct option network_options[] = {
	ADD_VALUE(subnet, "CIDR", "the LAN, such as 192.0.2.0/24"),
	ADD_VALUE(gateway, "IP", "its router (default: the node's routes)"),
	ADD_VALUE(range, "FIRST-LAST", "the addresses for containers"),
	ADD_VALUE(subnet6, "CIDR", "the LAN's IPv6 prefix"),
	ADD_VALUE(gateway6, "IP", "its IPv6 router"),
	ADD_VALUE(range6, "FIRST-LAST", "at least as many addresses as --range"),
	ADD_VALUE(interface, "LINK", "default: the link with an address in the subnet"),
	ADD_VALUE(vlan, "ID", "an 802.1Q VLAN on --interface"),
	ADD_VALUE(nodes, "A,B", "only on these nodes"),
	ADD_VALUE(accounts, "A,B", "only for these accounts"),
	OPTION_SWITCH(network_flags, add.local, "local", 0,
	              "add: on no LAN; only one node reaches it"),
	OPTION_SWITCH(network_flags, add.is_default, "default", 0,
	              "add: prefer it to earlier pools"),
	PORT_OPTION(network_flags, admin.port),
	AT_OPTION(network_flags, admin.at),
	ADMIN_TARGET_OPTIONS(network_flags),
	OPTION_SWITCH(network_flags, admin.json, "json", 0, "print JSON"),
	OPTION_END,
};

static int fetch(struct admin *c, const char *name, struct pool_detail *d, struct err *e)
{
	*d = (struct pool_detail){ 0 };
	return admin_ask(c, "GET", admin_path(c, NETWORKS "/", name, ""), pool_detail_fields, d, e);
}

static struct str or_else(struct str text, const char *otherwise)
{
	return text.n ? text : str_of(otherwise);
}

static struct str problem_of(const struct pool_link *link)
{
	return or_else(link->problem, link->interface.n ? "" : "it has not reported yet");
}

static size_t serving_nodes(const struct pool_detail *d)
{
	size_t n = 0;

	for (size_t i = 0; i < d->links.n; i++)
		n += !problem_of(&d->links.v[i]).n;
	return n;
}

static int network_list(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "NAME|SUBNET|RANGE|>USED|>FREE|>NODES|ACCOUNTS");
	struct field_list all = { 0 };

	(void)word;
	if (admin_do(c, "GET", STR(NETWORKS), e))
		return -1;
	if (c->json)
		return admin_puts(c->answer), 0;
	if (json_decode_list(&c->arena, c->answer, pool_detail_fields, sizeof(struct pool_detail),
	                     &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		const struct pool_detail *d = (struct pool_detail *)all.v + i;

		table_row(&t, d->pool.name, d->pool.subnet, d->pool.range,
		          table_number(&t, d->used), table_number(&t, d->free),
		          table_number(&t, (int64_t)serving_nodes(d)),
		          or_else(strs_join(&c->arena, &d->pool.accounts, ','), "all"));
	}
	table_print(&t, stdout);
	return 0;
}

static void print_family(const char *name, struct str range, struct str subnet, struct str gateway)
{
	if (range.n)
		printf("%s       %.*s in %.*s, gateway %.*s\n", name, STR_ARG(range),
		       STR_ARG(subnet), STR_ARG(or_else(gateway, "none")));
}

static void print_tables(struct arena *a, const struct pool_detail *d)
{
	struct table links = table_make(a, "NODE|INTERFACE|PROBLEM");
	struct table used = table_make(a, "ADDRESS|USED BY");

	for (size_t i = 0; i < d->links.n; i++)
		table_row(&links, d->links.v[i].node, d->links.v[i].interface,
		          problem_of(&d->links.v[i]));
	for (size_t i = 0; i < d->holders.n; i++)
		table_row(&used, d->holders.v[i].key, d->holders.v[i].val);
	for (size_t i = 0; i < d->foreign.n; i++) {
		table_cell(&used, d->foreign.v[i].key);
		table_cellf(&used, "another machine (%.*s)", STR_ARG(d->foreign.v[i].val));
	}
	table_print(&links, stdout);
	if (d->free < d->size) {
		putchar('\n');
		table_print(&used, stdout);
	}
}

static int network_show(struct admin *c, char **word, struct err *e)
{
	struct str accounts;
	struct pool_detail d;

	if (fetch(c, word[0], &d, e))
		return -1;
	if (c->json)
		return admin_puts(c->answer), 0;
	accounts = or_else(strs_join(&c->arena, &d.pool.accounts, ','), "all");
	printf("Pool       %.*s\n", STR_ARG(d.pool.name));
	print_family("IPv4", d.pool.range, d.pool.subnet, d.pool.gateway);
	print_family("IPv6", d.pool.range6, d.pool.subnet6, d.pool.gateway6);
	printf("Accounts   %.*s\nAddresses  %lld of %lld free\n\n", STR_ARG(accounts),
	       (long long)d.free, (long long)d.size);
	print_tables(&c->arena, &d);
	return 0;
}

static int network_remove(struct admin *c, char **word, struct err *e)
{
	if (admin_do(c, "DELETE", admin_path(c, NETWORKS "/", word[0], ""), e))
		return -1;
	if (!c->json)
		printf("Removed pool %s.\n", word[0]);
	return 0;
}

static int network_who(struct admin *c, char **word, struct err *e)
{
	struct table t = table_make(&c->arena, "ACCOUNT|USED BY|FROM|UNTIL|ACCOUNT ID");
	struct str target = admin_path(c, "/triton/v1/addresses/", word[0], "");
	struct address_uses all = { 0 };

	if (c->port)
		target = admin_query(c, target, "port", c->port);
	if (admin_get_list(c, c->at ? admin_query(c, target, "at", c->at) : target,
	                   address_use_fields, &all, e))
		return -1;
	if (!all.n && !c->json)
		return err_set(
			e, ENOENT,
			"no account is known to have had %s%s%s%s; %s. Records are kept for %d "
			"days",
			word[0], c->port ? " port " : "", c->port ?: "",
			c->at ? " at that time" : "",
			c->port ? "with tenants on, only the node's own programs connect out from "
				  "other ports"
				: "for a node's address, give the source port with --port",
			ADDRESS_USE_DAYS);
	for (const struct address_use *use = all.v; use < all.v + all.n; use++) {
		struct str holder = arena_printf(&c->arena, "%.*s %.*s", STR_ARG(use->kind),
		                                 STR_ARG(use->name));

		if (use->node.n)
			holder =
				arena_printf(&c->arena, "%s of %.*s", holder.p, STR_ARG(use->node));
		table_row(&t, use->account, use->kind.n ? holder : STR("several"),
		          table_time(&c->arena, use->since.ns),
		          or_else(table_time(&c->arena, use->until.ns), "now"), use->account_id);
	}
	admin_report_table(c, &t);
	return 0;
}

static int split(struct arena *a, const char *list, struct strs *out, struct err *e)
{
	struct str rest = str_of(list), item;

	while (str_next(&rest, ',', &item))
		if (str_trim(item).n)
			strs_add(a, out, str_trim(item));
	return list && !out->n ? err_set(e, EINVAL, "--nodes and --accounts need a name") : 0;
}

static int send_pool(struct network_flags *f, const char *name, struct err *e)
{
	struct pool p = {
		.name = str_of(name),
		.subnet = str_of(f->add.subnet),
		.gateway = str_of(f->add.gateway),
		.range = str_of(f->add.range),
		.subnet6 = str_of(f->add.subnet6),
		.gateway6 = str_of(f->add.gateway6),
		.range6 = str_of(f->add.range6),
		.interface = str_of(f->add.interface),
		.local = f->add.local,
		.is_default = f->add.is_default,
	};

	if (f->add.vlan && (!str_to_i64(str_of(f->add.vlan), &p.vlan) || !p.vlan))
		return err_set(e, EINVAL, "--vlan needs an id from 1 to 4094, not %s", f->add.vlan);
	if (split(&f->admin.arena, f->add.nodes, &p.nodes, e) ||
	    split(&f->admin.arena, f->add.accounts, &p.accounts, e))
		return -1;
	return admin_send(&f->admin, "POST", STR(NETWORKS), pool_fields, &p, e);
}

static bool all_reported(const struct pool_detail *d)
{
	for (size_t i = 0; i < d->links.n; i++)
		if (!d->links.v[i].interface.n && !d->links.v[i].problem.n)
			return false;
	return true;
}

static void print_warnings(const struct pool_detail *d)
{
	for (size_t i = 0; i < d->links.n; i++)
		if (problem_of(&d->links.v[i]).n)
			fprintf(stderr, "warning: node %.*s does not serve the pool: %.*s\n",
			        STR_ARG(d->links.v[i].node), STR_ARG(problem_of(&d->links.v[i])));
	for (size_t i = 0; i < d->foreign.n; i++)
		fprintf(stderr,
		        "warning: %.*s is in use by another machine (%.*s) and is skipped\n",
		        STR_ARG(d->foreign.v[i].key), STR_ARG(d->foreign.v[i].val));
}

/* A pool that cannot give an address would make every `docker run -p` fail, so it is taken back. */
static int network_add(struct network_flags *f, const char *name, struct err *e)
{
	int64_t deadline = clock_mono_ms() + REPORT_WAIT_MS;
	struct admin *c = &f->admin;
	struct pool_detail d;

	if (send_pool(f, name, e))
		return -1;
	do {
		clock_sleep_ms(100);
		if (fetch(c, name, &d, e))
			return err_wrap(e, "pool %s was added, but cannot be checked", name);
	} while (!all_reported(&d) && clock_mono_ms() < deadline);
	print_warnings(&d);
	if (all_reported(&d) && !d.used && (!serving_nodes(&d) || !d.free)) {
		if (admin_do(c, "DELETE", admin_path(c, NETWORKS "/", name, ""), e))
			return -1;
		return err_set(e, EINVAL, "pool %s was not added: %s", name,
		               d.free ? "no node can serve it" : "none of its addresses is free");
	}
	admin_report(c, "Added pool %s with %lld free address%s.", name, (long long)d.free,
	             d.free == 1 ? "" : "es");
	return 0;
}

int tool_network(int argc, char **argv)
{
	static const struct option plain[] = { PORT_OPTION(admin, port), AT_OPTION(admin, at),
		                               ADMIN_OPTIONS, OPTION_END };
	static const struct admin_verb verbs[] = {
		{ "list", 0, network_list, 0 },
		{ "show", 1, network_show, 0 },
		{ "remove", 1, network_remove, 0 },
		{ "who", 1, network_who, 0 },
		{ 0 },
	};
	auto_arena a = ARENA_INIT;
	char **word = arena_new_n(&a, char *, (size_t)argc);
	struct network_flags f = { 0 };
	struct err e = { .msg = "add takes one NAME; see `triton help network`" };
	int words;

	memcpy(word, argv, (size_t)argc * sizeof *word); /* parsing reorders them */
	words = options_parse(network_options, "network", argc, word, &f, &e);
	if (words == 0 || (words > 0 && strcmp(word[1], "add") != 0))
		return admin_verbs("network", plain, verbs, argc, argv);
	if (words == 2 && (f.admin.at || f.admin.port))
		return usage_error("network", "add takes no --at or --port");
	if (words == 2)
		return admin_finish(&f.admin, "network", network_add(&f, word[2], &e), &e);
	return admin_misuse("network", e.msg);
}
