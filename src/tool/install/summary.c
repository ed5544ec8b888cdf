/* What `triton install` says at its end: how to go on, and what production still needs. */
#include "tool/install/install.h"

#include "base/find.h"
#include "model/alert.h"
#include "tool/admin.h"
#include "tool/table.h"

#include <arpa/inet.h>
#include <netdb.h>

struct summary {
	struct str datacenter, operator_, account, context;
	struct strs done, warnings, records, missing;
};
static const struct field summary_fields[] = {
	FIELD(0, summary, datacenter, "datacenter", 0),
	FIELD(0, summary, operator_, "operator", FIELD_OMIT_EMPTY),
	FIELD(0, summary, account, "account", FIELD_OMIT_EMPTY),
	FIELD(0, summary, context, "context", FIELD_OMIT_EMPTY),
	FIELD(0, summary, done, "done", 0),
	FIELD(0, summary, warnings, "warnings", 0),
	FIELD(0, summary, records, "dns_records", 0),
	FIELD(0, summary, missing, "missing", 0),
	FIELD_END,
};

/* The address at which this machine reaches the host is the best guess at where others do. */
static struct str public_address(struct install *i, const struct host *h)
{
	struct addrinfo hints = { .ai_family = AF_INET, .ai_socktype = SOCK_STREAM }, *found;
	char text[INET_ADDRSTRLEN];

	if (getaddrinfo(h->remote.host.p, NULL, &hints, &found))
		return h->peer_ip;
	inet_ntop(AF_INET, &((struct sockaddr_in *)found->ai_addr)->sin_addr, text, sizeof text);
	freeaddrinfo(found);
	return arena_str(i->a, str_of(text));
}

static void records_add(struct install *i, struct strs *records, struct str address)
{
	strs_add(i->a, records,
	         arena_printf(i->a, "%s. A %.*s", i->flags.domain, STR_ARG(address)));
	strs_add(i->a, records,
	         arena_printf(i->a, "*.%s. A %.*s", i->flags.domain, STR_ARG(address)));
}

static struct strs records_of(struct install *i)
{
	struct strs records = { 0 };

	if (i->dc.door.address.n)
		records_add(i, &records, i->dc.door.address);
	else
		EACH_HOST (h, i)
			if (!h->worker)
				records_add(i, &records, public_address(i, h));
	return records;
}

static bool has_alerts(struct install *i)
{
	struct alert_list list = { 0 };
	struct str text;

	return manager_call(i, &text, NULL, "alert", "list", "--json") == 0 &&
	       json_decode(i->a, text, alert_list_fields, &list, NULL) == 0 && list.receivers.n;
}

static struct strs missing_of(struct install *i)
{
	const struct account *own = FIND_BY(&i->dc.accounts, login, str_of(i->ordinary.name));
	const struct status *s = &i->dc.status;
	struct strs all = { 0 }, without_quotas = { 0 };

	if (s->state.voters < INSTALL_MANAGERS)
		strs_add(i->a, &all, STR("three managers, so that one may fail: name more hosts"));
	if (s->nodes.n > 1 && !str_is(s->encryption, "on"))
		strs_add(i->a, &all,
		         STR("encryption between nodes: triton datacenter set encryption on"));
	if (!s->backup.last_good.ns)
		strs_add(i->a, &all, STR("backups: triton backup schedule s3://BUCKET --key FILE"));
	if (!has_alerts(i))
		strs_add(i->a, &all, STR("alerts: triton alert add URL"));
	if (own && !own->limits.memory)
		strs_add(i->a, &all,
		         arena_printf(i->a,
		                      "limits: triton account limit %s --memory SIZE --disk SIZE",
		                      i->ordinary.name));
	for (size_t k = 0; k < s->nodes.n; k++)
		if (!s->nodes.v[k].quotas)
			strs_add(i->a, &without_quotas, s->nodes.v[k].name);
	if (without_quotas.n)
		strs_add(i->a, &all,
		         arena_printf(i->a,
		                      "disk quotas on %s: mount /var/lib/triton with prjquota",
		                      arena_cstr(i->a, strs_join(i->a, &without_quotas, ','))));
	return all;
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
	if (s->operator_.n)
		printf("\nAdminister it with --as:\n  triton status --as %s\n", s->operator_.p);
	print_list(i, "Make these DNS records:", s->records);
	print_list(i, "Before you rely on it, it needs:", s->missing);
}

void summary_print(struct install *i)
{
	struct summary s = {
		.datacenter = i->dc.status.datacenter,
		.operator_ = str_of(i->operator_.name),
		.account = str_of(i->ordinary.name),
		.context = str_of(i->ordinary.name ? context_name(i) : NULL),
		.done = i->done,
		.warnings = i->warnings,
		.missing = missing_of(i),
	};

	if (i->flags.domain)
		s.records = records_of(i);
	if (i->flags.json)
		admin_print_json(summary_fields, &s);
	else
		print_text(i, &s);
}
