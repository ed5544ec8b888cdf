/* What `triton install` says at its end: how to go on, and what production still needs. */
#include "tool/install/install.h"

#include "base/ip.h"
#include "model/alert.h"
#include "tool/admin.h"
#include "tool/profile.h"
#include "tool/table.h"

#include <arpa/inet.h>
#include <netdb.h>

struct summary {
	struct str datacenter, operator_, account, context, url;
	struct strs done, warnings, records, missing;
};
static const struct field summary_fields[] = {
	FIELD(0, summary, datacenter, "datacenter", 0),
	FIELD(0, summary, operator_, "operator", FIELD_OMIT_EMPTY),
	FIELD(0, summary, account, "account", FIELD_OMIT_EMPTY),
	FIELD(0, summary, context, "context", FIELD_OMIT_EMPTY),
	FIELD(0, summary, url, "setup_url", FIELD_OMIT_EMPTY),
	FIELD(0, summary, done, "done", 0),
	FIELD(0, summary, warnings, "warnings", 0),
	FIELD(0, summary, records, "dns_records", 0),
	FIELD(0, summary, missing, "missing", 0),
	FIELD_END,
};

static struct str ssh_address(struct install *i, const struct host *h)
{
	struct addrinfo hints = { .ai_family = AF_INET, .ai_socktype = SOCK_STREAM }, *found;
	char text[INET_ADDRSTRLEN];

	if (getaddrinfo(h->remote.host.p, NULL, &hints, &found))
		return h->peer_ip;
	inet_ntop(AF_INET, &((struct sockaddr_in *)found->ai_addr)->sin_addr, text, sizeof text);
	freeaddrinfo(found);
	return arena_str(i->a, str_of(text));
}

static bool is_public_ipv4(struct str text)
{
	struct ip ip;

	return ip_parse(text, &ip) && ip.family == 4 && !address_is_private(text) &&
	       !str_starts(text, STR("127.")) && !str_starts(text, STR("169.254."));
}

/* Where this machine reaches the host is the best guess at where others do, unless that is over a
 * VPN. Without a public address, it is that guess all the same. */
static struct str public_address(struct install *i, const struct host *h)
{
	const struct node *n = survey_node(i, h);
	struct str guess = ssh_address(i, h);

	if (is_public_ipv4(guess))
		return guess;
	if (is_public_ipv4(h->peer_ip))
		return h->peer_ip;
	for (size_t k = 0; n && k < n->other_ips.n; k++)
		if (is_public_ipv4(n->other_ips.v[k]))
			return n->other_ips.v[k];
	return guess;
}

static void records_add(struct install *i, struct summary *s, struct str address)
{
	strs_add(i->a, &s->records,
	         arena_printf(i->a, "%s. A %.*s", i->flags.domain, STR_ARG(address)));
	strs_add(i->a, &s->records,
	         arena_printf(i->a, "*.%s. A %.*s", i->flags.domain, STR_ARG(address)));
	if (!is_public_ipv4(address))
		strs_add(i->a, &s->missing,
		         arena_printf(i->a,
		                      "a public address in place of %.*s in the DNS records, "
		                      "or a public CA cannot issue certificates",
		                      STR_ARG(address)));
}

static void records_find(struct install *i, struct summary *s)
{
	if (i->dc.door.address.n)
		records_add(i, s, i->dc.door.address);
	else
		EACH_HOST (h, i)
			if (!h->worker)
				records_add(i, s, public_address(i, h));
}

/* `triton alert list` would show only those of root. */
static bool has_alerts(struct install *i)
{
	const struct accounts *all = &i->dc.accounts;

	for (const struct account *a = all->v; a < all->v + all->n; a++) {
		struct str prefix =
			arena_printf(i->a, KEY_ALERT_RECEIVER "/%.*s/", STR_ARG(a->login));
		struct str text;

		if (a->operator_ && manager_call(i, &text, NULL, "state", "dump", prefix.p) == 0 &&
		    text.n)
			return true;
	}
	return false;
}

static void need(struct install *i, struct strs *all, const char *what, const char *command)
{
	strs_add(i->a, all,
	         arena_printf(i->a, "%s: triton %s%s%s", what, command,
	                      i->operator_.name ? " --as " : "", i->operator_.name ?: ""));
}

static struct strs missing_of(struct install *i)
{
	const struct status *s = &i->dc.status;
	struct strs all = { 0 }, without_quotas = { 0 };

	if (s->backup.restoring.n)
		need(i, &all, "its data, before you remove the old nodes",
		     "restore --data DEST --key FILE");
	if (s->state.voters < INSTALL_MANAGERS)
		strs_add(i->a, &all, STR("three managers, so that one may fail: name more hosts"));
	if (s->nodes.n > 1 && !str_is(s->encryption, "on"))
		need(i, &all, "encryption between nodes, whose kernels must have WireGuard",
		     "datacenter set encryption on");
	if (!s->backup.last_good.ns)
		need(i, &all, "backups, with AWS_* set and a FILE from `openssl rand -hex 32`",
		     "backup schedule s3://BUCKET --key FILE");
	if (!has_alerts(i))
		need(i, &all, "alerts", "alert add URL");
	for (size_t k = 0; k < s->nodes.n; k++)
		if (s->nodes.v[k].server && !s->nodes.v[k].quotas)
			strs_add(i->a, &without_quotas, s->nodes.v[k].name);
	if (without_quotas.n)
		strs_add(i->a, &all,
		         arena_printf(i->a,
		                      "disk quotas on %s: mount /var/lib/triton with prjquota",
		                      arena_cstr(i->a, strs_join(i->a, &without_quotas, ','))));
	return all;
}

static struct str setup_url(struct install *i)
{
	struct profile p;

	if (profile_load(i->a, i->ordinary.name ?: i->operator_.name, &p, NULL))
		return STR_NONE;
	return arena_printf(i->a, "%.*s#%.*s", STR_ARG(p.cloudapi), STR_ARG(i->manager->ca));
}

/* Their public addresses are not known here. */
static void print_unnamed_doors(struct install *i)
{
	for (const struct node_detail *d = i->dc.nodes.v; d < i->dc.nodes.v + i->dc.nodes.n; d++)
		if (!d->node.worker && !survey_is_named(i, &d->node))
			printf("  and the same for node %s\n",
			       arena_cstr(i->a, table_clean(i->a, d->node.name)));
}

static void print_list(struct install *i, const char *heading, struct strs lines)
{
	if (lines.n)
		printf("\n%s\n", heading);
	for (size_t k = 0; k < lines.n; k++)
		printf("  %s\n", arena_cstr(i->a, table_clean(i->a, lines.v[k])));
}

static void print_text(struct install *i, const struct summary *s)
{
	size_t nodes = i->dc.nodes.n;

	printf("\nData center %s has %zu node%s.\n",
	       arena_cstr(i->a, table_clean(i->a, s->datacenter)), nodes, nodes == 1 ? "" : "s");
	if (s->account.n)
		printf("\nPoint the docker command at it:\n  eval \"$(triton env -a %s)\"\n",
		       s->account.p);
	if (s->context.n)
		printf("or, for all shells:\n  docker context use %s\n", s->context.p);
	if (s->account.n && nodes > 1)
		puts("docker talks to one node. If that is lost, repeat this command without it.");
	if (s->operator_.n)
		printf("\nAdminister it with --as:\n  triton status --as %s\n", s->operator_.p);
	if (s->url.n)
		printf("\nSet other machines up, such as that of CI, with a key of their own:\n"
		       "  triton setup '%s'\n",
		       arena_cstr(i->a, table_clean(i->a, s->url)));
	print_list(i, "Make these DNS records before you deploy a site:", s->records);
	if (s->records.n && !i->dc.door.address.n)
		print_unnamed_doors(i);
	print_list(i, "Before you rely on it, it needs:", s->missing);
}

void summary_print(struct install *i)
{
	struct summary s = {
		.datacenter = i->dc.status.datacenter,
		.operator_ = str_of(i->operator_.name),
		.account = str_of(i->ordinary.name),
		.context = str_of(i->ordinary.name ? context_name(i) : NULL),
		.url = setup_url(i),
		.done = i->done,
		.warnings = i->warnings,
		.missing = missing_of(i),
	};

	if (i->flags.domain)
		records_find(i, &s);
	if (i->flags.json)
		admin_print_json(summary_fields, &s);
	else
		print_text(i, &s);
}
