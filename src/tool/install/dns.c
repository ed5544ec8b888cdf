/* --dns and --no-dns: the door's name, for which the managers answer (model/door/door_dns.h). The
 * data center keeps the setting and opens the port, so later runs only check the hosts that are
 * new. */
#include "tool/install/install.h"

#include "base/clock.h"
#include "model/door/door_dns.h"
#include "model/messages.h"
#include "model/node/architecture.h"

#include <errno.h>

#define DATACENTER_DEFAULT "dc1" /* as in serve */
#define SETTLE_MS          10000
#define POLL_MS            500

int dns_check_flags(struct install *i, struct err *e)
{
	struct install_flags *f = &i->flags;
	struct str name;

	f->dns |= f->dns_name != NULL;
	if (f->dns && f->no_dns)
		return err_set(e, EINVAL, "--no-dns goes with neither --dns nor --dns-name");
	if (!f->dns_name)
		return 0;
	if (door_dns_name_parse(i->a, str_of(f->dns_name), &name, e) ||
	    door_dns_domain_check(name, str_of(f->domain), e))
		return err_wrap(e, "--dns-name");
	f->dns_name = arena_cstr(i->a, name);
	return 0;
}

/* --- the name --- */

struct strs domains_known(struct install *i)
{
	struct strs all = { 0 };

	if (i->flags.domain)
		strs_add(i->a, &all, str_of(i->flags.domain));
	if (i->dc.door.domain.n)
		strs_add(i->a, &all, i->dc.door.domain);
	for (size_t k = 0; k < i->dc.domains.domains.n; k++)
		strs_add(i->a, &all, i->dc.domains.domains.v[k].key);
	return all;
}

static struct str datacenter_name(struct install *i)
{
	struct str given = host_fact(i->hosts.v, "datacenter");

	if (i->dc.status.datacenter.n)
		return i->dc.status.datacenter;
	return given.n ? given : STR(DATACENTER_DEFAULT);
}

/* The domains of accounts may be those of tenants, so it does not choose among them. */
static struct str name_default(struct install *i)
{
	struct strs domains = domains_known(i);
	struct str name;
	struct err e;

	if (!i->flags.domain && !i->dc.door.domain.n && domains.n != 1) {
		install_fail(i, NULL,
		             "--dns cannot tell which domain the door's name is to be in; give "
		             "--dns-name, such as door.example.com");
		return STR_NONE;
	}
	name = arena_printf(i->a, "door.%s.%.*s", arena_cstr(i->a, datacenter_name(i)),
	                    STR_ARG(domains.v[0]));
	if (door_dns_name_parse(i->a, name, &name, &e) == 0)
		return name;
	install_fail(i, NULL, "--dns: %s; choose another with --dns-name", e.msg);
	return STR_NONE;
}

/* Empty if there is to be none. */
static struct str name_choose(struct install *i)
{
	const struct door_status *door = &i->dc.door;
	bool has_door = door->enabled || i->flags.domain;

	if (i->flags.no_dns || (i->flags.restore && !i->manager)) /* a second plan has its door */
		return STR_NONE;
	if (!i->flags.dns)
		return has_door ? door->dns_name : STR_NONE;
	if (!has_door)
		install_fail(i, NULL,
		             "--dns leads visitors to the door, which is off; add --domain");
	else if (door->address.n)
		install_fail(i, NULL,
		             "the door has the floating address %.*s, which needs no --dns; point "
		             "your DNS records at that",
		             STR_ARG(door->address));
	else if (i->flags.dns_name)
		return str_of(i->flags.dns_name);
	else
		return door->dns_name.n ? door->dns_name : name_default(i);
	return STR_NONE;
}

/* --- the hosts --- */

bool host_gets_dns(const struct install *i, const struct host *h)
{
	return i->dns.name.n && !h->worker && !host_is_leaving(i, h) &&
	       (i->flags.dns || i->flags.restore || h->state == HOST_FRESH || h->promoted);
}

/* Empty if it has none. A new node will find one on its links. */
static struct str public_ip_of(struct install *i, const struct host *h)
{
	struct str ip = host_public_ip(i, h);

	for (size_t k = 0; k < h->addresses.n && !address_is_public_ipv4(ip); k++)
		ip = h->addresses.v[k];
	return address_is_public_ipv4(ip) ? ip : STR_NONE;
}

static void check_host(struct install *i, struct host *h)
{
	struct str ip = public_ip_of(i, h), holder;
	struct err e;

	if (!ip.n)
		install_warn(i, h,
		             "it has no public IPv4 address, so %.*s will not lead to it; if it is "
		             "behind NAT, log in to it at its public address",
		             STR_ARG(i->dns.name));
	else if (host_call(i, h, ARGV("dns_port_holder", arena_cstr(i->a, ip)), &holder, &e))
		install_fail(i, NULL, "%s", e.msg);
	else if (holder.n)
		(i->flags.dns ? install_fail : install_warn)(
			i, h,
			"the door's name needs port 53, but %.*s has it; remedy: stop that for "
			"good, or have it listen on loopback only",
			STR_ARG(holder));
}

static size_t servers_count(struct install *i)
{
	size_t count = 0;

	EACH_HOST (h, i)
		count += !h->worker && !host_is_leaving(i, h) && public_ip_of(i, h).n;
	EACH_NODE (d, i)
		count += !survey_is_named(i, &d->node) && !leaver_of(i, d->node.id) &&
		         door_dns_address(&d->node).n;
	return count;
}

/* Remembers what the DNS records were last made for. Those of a backup are known only once its
 * state runs, and lead to none of the nodes that it runs on. */
static void former_take(struct install *i)
{
	if (i->dns.former.enabled || !i->manager)
		return;
	i->dns.former = i->dc.door;
	if (i->flags.restore && (i->dc.old_nodes.n || i->dc.status.backup.restoring.n)) {
		i->dns.former.dns_servers = (struct strs){ 0 };
		return;
	}
	EACH_NODE (d, i)
		if (i->dc.door.enabled && !d->node.worker &&
		    architecture_runs(d->node.arch, i->dc.door.image.architecture))
			strs_add(i->a, &i->dns.former_doors, leaver_make(i, &d->node).address);
}

void checks_dns(struct install *i)
{
	struct strs domains = domains_known(i);
	struct str name = name_choose(i);
	struct err e;

	i->dns.name = name;
	former_take(i);
	EACH_HOST (h, i)
		if (host_gets_dns(i, h))
			check_host(i, h);
	if (!name.n || !i->flags.dns)
		return;
	for (size_t k = 0; k < domains.n; k++)
		if (door_dns_domain_check(name, domains.v[k], &e))
			install_fail(i, NULL, "%s, with --dns-name", e.msg);
	if (!servers_count(i))
		install_fail(i, NULL,
		             "--dns needs a manager with a public IPv4 address, since it never "
		             "answers with a private one");
	else if (servers_count(i) == 1)
		install_warn(i, NULL,
		             "only one manager will answer for %.*s, so your sites cannot be found "
		             "while triton restarts there; --dns is meant for three managers",
		             STR_ARG(name));
}

/* --- the step --- */

/* The last node of an upgrade may not have registered yet. */
static int name_set(struct install *i, const struct step *step, struct err *e)
{
	const char *name = i->dns.name.n ? arena_cstr(i->a, i->dns.name) : "none";
	struct patience p = { 0 };

	(void)step;
	while (manager_call(i, NULL, e, "door", "enable", "--dns", name))
		if (!strstr(e->msg, MSG_UPGRADE_UNFINISHED) ||
		    !patience_wait(i, &p, 1, "upgrades to finish"))
			return -1;
	i->dns.has_changed = true;
	return 0;
}

void plan_dns(struct install *i)
{
	const struct door_status *door = &i->dc.door;

	if (str_eq(door->dns_name, i->dns.name) || (!door->enabled && !i->flags.domain))
		return;
	if (door->dns_name.n)
		install_warn(i, NULL,
		             "sites whose DNS records lead to %.*s cannot be found from then on; "
		             "give them A records first, and wait for the old records' TTL",
		             STR_ARG(door->dns_name));
	if (i->dns.name.n)
		plan_add(i, (struct step){ .run = name_set },
		         "have the managers answer for %.*s at port 53, with the doors that are up",
		         STR_ARG(i->dns.name));
	else
		plan_add(i, (struct step){ .run = name_set }, "stop answering for %.*s",
		         STR_ARG(door->dns_name));
}

struct str dns_name_now(const struct install *i)
{
	return i->dc.door.enabled ? i->dc.door.dns_name : STR_NONE;
}

/* A new node behind NAT has only just got its public address. One that stays silent is among the
 * problems of the status. */
int dns_await(struct install *i, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + SETTLE_MS;

	if (!dns_name_now(i).n)
		return 0;
	for (;; clock_sleep_ms(POLL_MS)) {
		if (survey_door(i, e))
			return -1;
		if (!i->dc.door.dns_silent.n || clock_mono_ms() > until_ms)
			return survey_status(i, e);
	}
}

/* --- the records --- */

static struct strs delegation_of(struct install *i, const struct door_status *door)
{
	struct strs records = { 0 };

	for (size_t k = 0; k < door->dns_servers.n; k++)
		door_dns_delegation(i->a, door->dns_name, door->dns_servers.v[k], &records);
	return records;
}

struct strs dns_delegation(struct install *i)
{
	return delegation_of(i, &i->dc.door);
}

struct str dns_name_of_leaver(const struct install *i, const struct leaver *l)
{
	return l->door_name ? str_of(l->door_name) : i->dns.former.dns_name;
}

struct strs dns_former_delegation(struct install *i)
{
	struct strs was = delegation_of(i, &i->dns.former), now = dns_delegation(i), gone = { 0 };

	EACH_LEAVER (l, i) /* those of a backup, or of an earlier run */
		if (dns_name_of_leaver(i, l).n && address_is_public_ipv4(l->address))
			door_dns_delegation(i->a, dns_name_of_leaver(i, l), l->address, &was);
	for (size_t k = 0; k < was.n; k++)
		if (!strs_has(&now, was.v[k]) && !strs_has(&gone, was.v[k]))
			strs_add(i->a, &gone, was.v[k]);
	return gone;
}
