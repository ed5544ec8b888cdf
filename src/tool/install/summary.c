/* What `triton install` says at its end: how to go on, and what production still needs. */
#include "tool/install/install.h"

#include "base/domain.h"
#include "base/ip.h"
#include "base/scan.h"
#include "model/alert.h"
#include "model/node/architecture.h"
#include "tool/account/invitation.h"
#include "tool/admin.h"
#include "tool/profile.h"
#include "tool/table.h"

#include <unistd.h>

static const struct field unused_disk_fields[] = {
	FIELD(0, unused_disk, host, "host", 0),
	FIELD(0, unused_disk, device, "device", 0),
	FIELD(0, unused_disk, bytes, "bytes", 0),
	FIELD_END,
};

struct summary {
	struct str datacenter, operator_, account, context, url;
	struct strs done, warnings, records, missing;
	struct strs effects, remarks, old_records, problems;
	struct str backup_key;
	struct unused_disks unused_disks;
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
	FIELD(0, summary, effects, "effects", 0),
	FIELD(0, summary, remarks, "remarks", 0),
	FIELD(0, summary, old_records, "dns_records_to_delete", 0),
	FIELD(0, summary, problems, "problems", 0),
	FIELD(0, summary, backup_key, "backup_key", FIELD_OMIT_EMPTY),
	FIELD_LIST(0, summary, unused_disks, "unused_disks", 0, unused_disk_fields,
	           struct unused_disk),
	FIELD_END,
};

enum record_list { TO_MAKE, TO_DELETE };

static struct strs domains_all(struct install *i, enum record_list list)
{
	struct strs known = domains_known(i), all = { 0 };

	for (size_t k = 0; k < known.n; k++)
		if (!strs_has(&all, known.v[k]) && !(list == TO_DELETE && i->has_new_domain &&
		                                     str_is(known.v[k], i->flags.domain)))
			strs_add(i->a, &all, known.v[k]);
	return all;
}

static bool is_below_any(struct str name, struct strs domains)
{
	for (size_t k = 0; k < domains.n; k++)
		if (name.n > domains.v[k].n && host_in_domain(name, domains.v[k]))
			return true;
	return false;
}

/* When the doors have changed, the records of all domains must follow. A domain below another gets
 * none: the other's wildcard covers it, and would no longer cover the names between the two if it
 * had any (RFC 4592, section 2.2). */
static struct strs domains_of(struct install *i, enum record_list list)
{
	bool doors_change = i->has_new_nodes || i->leavers.n || i->has_new_addresses ||
	                    i->flags.dns || i->flags.no_dns;
	struct strs all = domains_all(i, list), chosen = { 0 };

	for (size_t k = 0; k < all.n; k++)
		if (!is_below_any(all.v[k], all) && ((doors_change && i->dc.door.enabled) ||
		                                     str_eq(all.v[k], str_of(i->flags.domain))))
			strs_add(i->a, &chosen, all.v[k]);
	return chosen;
}

enum record_owners { FOR_DOMAIN = 1, FOR_WILDCARD = 2 };

static void records_add(struct install *i, struct strs *records, struct strs domains,
                        unsigned owners, const char *type, struct str value)
{
	for (size_t k = 0; k < domains.n; k++) {
		struct str record = arena_printf(i->a, "%.*s. %s %.*s", STR_ARG(domains.v[k]), type,
		                                 STR_ARG(value));

		if (owners & FOR_DOMAIN)
			strs_add(i->a, records, record);
		if (owners & FOR_WILDCARD)
			strs_add(i->a, records, arena_printf(i->a, "*.%s", record.p));
	}
}

/* Who gets A records. A domain itself has other records too, so it can never be a CNAME. */
static unsigned address_owners(struct str door_name)
{
	return door_name.n ? FOR_DOMAIN : FOR_DOMAIN | FOR_WILDCARD;
}

static bool has_sites_in(struct install *i, struct str domain)
{
	struct strs names = domains_known(i);

	for (size_t k = 0; k < i->dc.door.routes.n; k++)
		strs_add(i->a, &names, i->dc.door.routes.v[k].name);
	for (size_t k = 0; k < names.n; k++)
		if (host_in_domain(str_head(names.v[k], str_cspan(names.v[k], "/")), domain))
			return true;
	return false;
}

/* The door's name hides the names above it from the domain's wildcard, so those that have sites get
 * records of their own. */
static void cnames_add(struct install *i, struct strs *records, struct strs domains,
                       struct str door_name)
{
	struct str target = arena_printf(i->a, "%.*s.", STR_ARG(door_name)), label;
	struct strs hidden = { 0 };

	if (!door_name.n)
		return;
	for (struct str above = door_name;
	     str_cut(above, '.', &label, &above) && is_below_any(above, domains);)
		if (has_sites_in(i, above))
			strs_add(i->a, &hidden, above);
	records_add(i, records, domains, FOR_WILDCARD, "CNAME", target);
	records_add(i, records, hidden, FOR_DOMAIN | FOR_WILDCARD, "CNAME", target);
}

/* The records that lead through the door's name. */
static void named_records_find(struct install *i, struct summary *s)
{
	struct strs domains = domains_of(i, TO_MAKE);
	struct str name = dns_name_now(i);

	if (domains.n || i->flags.dns)
		s->records = dns_delegation(i);
	cnames_add(i, &s->records, domains, name);
	if (!name.n || !i->flags.dns)
		return;
	strs_add(i->a, &s->remarks,
	         STR("If your provider has a firewall, open UDP and TCP port 53 of the managers."));
	strs_add(i->a, &s->remarks,
	         arena_printf(i->a,
	                      "The A records of a domain itself keep a dead server. If your DNS "
	                      "provider has ALIAS records that accept an outside name, use one "
	                      "to %.*s instead.",
	                      STR_ARG(name)));
}

static struct strs door_addresses(struct install *i)
{
	struct strs doors = { 0 };

	if (i->dc.door.address.n)
		strs_add(i->a, &doors, i->dc.door.address);
	else
		EACH_HOST (h, i)
			if (!h->worker && door_runs_on(i, h))
				strs_add(i->a, &doors, host_public_ip(i, h));
	return doors;
}

/* The A records that an address got while the door had the name `was`, less those that it keeps. */
static void old_addresses_add(struct install *i, struct strs *records, struct str address,
                              struct str was, bool stays)
{
	unsigned kept = stays ? address_owners(dns_name_now(i)) : 0;

	if (address.n && !i->dc.door.address.n)
		records_add(i, records, domains_of(i, TO_DELETE), address_owners(was) & ~kept, "A",
		            address);
}

struct strs summary_old_records(struct install *i)
{
	struct strs doors = door_addresses(i), all = dns_former_delegation(i), once = { 0 };
	const struct strs *moved = &i->former_addresses;
	struct str was = i->dns.former.dns_name;

	if (i->dns.has_changed)
		cnames_add(i, &all, domains_of(i, TO_DELETE), was);
	for (size_t k = 0; k < i->dns.former_doors.n; k++)
		old_addresses_add(i, &all, i->dns.former_doors.v[k], was, true);
	EACH_LEAVER (l, i)
		old_addresses_add(i, &all, l->address, dns_name_of_leaver(i, l),
		                  strs_has(&doors, l->address));
	for (size_t k = 0; k < moved->n; k++)
		old_addresses_add(i, &all, moved->v[k], was, strs_has(&doors, moved->v[k]));
	for (size_t k = 0; k < all.n; k++)
		if (!strs_has(&once, all.v[k]))
			strs_add(i->a, &once, all.v[k]);
	return once;
}

static void records_find(struct install *i, struct summary *s)
{
	struct strs domains = domains_of(i, TO_MAKE), doors = door_addresses(i);

	named_records_find(i, s);
	for (size_t k = 0; k < doors.n; k++) {
		records_add(i, &s->records, domains, address_owners(dns_name_now(i)), "A",
		            doors.v[k]);
		if (s->records.n && !address_is_public_ipv4(doors.v[k]))
			strs_add(i->a, &s->missing,
			         arena_printf(
					 i->a,
					 "a public address in place of %.*s in the DNS records, "
					 "or a public CA cannot issue certificates",
					 STR_ARG(doors.v[k])));
	}
	s->old_records = summary_old_records(i);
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
	if (i->dc.nodes.n < INSTALL_MANAGERS)
		strs_add(i->a, &all, STR("three managers, so that one may fail: name more hosts"));
	if (s->nodes.n > 1 && !str_is(s->encryption, "on"))
		need(i, &all, "encryption between nodes, whose kernels must have WireGuard",
		     "datacenter set encryption on");
	if (!s->backup.last_good.ns && !i->flags.backup)
		strs_add(i->a, &all,
		         STR("backups: repeat this command with --backup s3://BUCKET, and AWS_* "
		             "set"));
	if (!has_alerts(i))
		strs_add(i->a, &all, STR("alerts: repeat this command with --alert WEBHOOK_URL"));
	for (size_t k = 0; k < s->nodes.n; k++)
		if (s->nodes.v[k].server && !s->nodes.v[k].quotas)
			strs_add(i->a, &without_quotas, s->nodes.v[k].name);
	if (without_quotas.n && !s->tenants) /* or else it is among the problems */
		strs_add(i->a, &all,
		         arena_printf(i->a,
		                      "disk quotas on %s: mount /var/lib/triton with prjquota, or "
		                      "replace the server and give --data-disk",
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

/* A user's key does not tell its account. */
static void print_setup(struct install *i)
{
	struct invitation in;
	struct profile p;

	if (profile_load(i->a, i->ordinary.name ?: i->operator_.name, &p, NULL))
		return;
	in = invitation_make(i->a, p.cloudapi, p.managers, i->manager->ca);
	printf("\nSet other machines up, such as that of CI, with a key of their own:\n"
	       "  triton setup -a %.*s '%s'\n",
	       STR_ARG(p.account), arena_cstr(i->a, table_clean(i->a, invitation_url(i->a, &in))));
}

/* Their public addresses have not been checked. */
static void print_unnamed_doors(struct install *i)
{
	for (const struct node_detail *d = i->dc.nodes.v; d < i->dc.nodes.v + i->dc.nodes.n; d++)
		if (!d->node.worker && !str_is(d->node.state, "lost") &&
		    !survey_is_named(i, &d->node) &&
		    architecture_runs(d->node.arch, i->dc.door.image.architecture))
			printf("  and the same %sfor node %s\n",
			       dns_name_now(i).n ? "A records of domains " : "",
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
	if (s->context.n)
		printf("  Point docker at it:  docker context use %s\n", s->context.p);
	else if (s->account.n)
		printf("  Point docker at it:  eval \"$(triton env -a %s)\"\n", s->account.p);
	if (s->operator_.n)
		printf("  Administer it:       triton status --as %s\n", s->operator_.p);
	if (install_is_for_tenants(i))
		printf("  Add a tenant:        triton account add LOGIN --key KEY.pub%s%s\n",
		       s->operator_.n ? " --as " : "", i->operator_.name ?: "");
	if (!i->is_first_run)
		print_setup(i);
	print_list(i, "Make these DNS records before you deploy a site:", s->records);
	if (s->records.n && !i->dc.door.address.n)
		print_unnamed_doors(i);
	print_list(i, "Delete these DNS records:", s->old_records);
	if (s->backup_key.n)
		printf("\nKeep a copy of the backup key away from this machine, as in a password "
		       "manager.\n"
		       "Nothing can be restored without it:\n  %s\n",
		       s->backup_key.p);
	print_list(i, "Note:", s->remarks);
	print_list(i, "These problems remain:", s->problems);
	print_list(i, "Before you rely on it, it needs:", s->missing);
}

void summary_print(struct install *i, struct strs unmet)
{
	struct summary s = {
		.datacenter = i->dc.status.datacenter,
		.operator_ = str_of(i->operator_.name),
		.account = str_of(i->ordinary.name),
		.context = str_of(i->ordinary.name ? context_name(i) : NULL),
		.url = setup_url(i),
		.done = i->done,
		.warnings = i->warnings,
		.effects = i->announced,
		.problems = unmet,
		.unused_disks = i->unused_disks,
		.missing = missing_of(i),
	};

	if (i->flags.backup && access(backup_key_path(i), F_OK) == 0)
		s.backup_key = str_of(backup_key_path(i));
	for (size_t k = 0; k < i->remarks.n; k++)
		strs_add(i->a, &s.remarks, install_advice(i, i->remarks.v[k]));
	records_find(i, &s);
	if (i->flags.json)
		admin_print_json(summary_fields, &s);
	else
		print_text(i, &s);
}
