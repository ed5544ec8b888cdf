/* The checks of the hosts, which come before any change. */
#include "tool/install/install.h"

#include "base/find.h"
#include "model/node/check.h"
#include "model/remedy.h"
#include "tool/install/release.h"
#include "tool/table.h"

#include <errno.h>

static void note(struct install *i, struct strs *list, const struct host *h, const char *format,
                 va_list ap)
{
	struct str text = table_clean(i->a, arena_vprintf(i->a, format, ap));

	if (h)
		text = arena_printf(i->a, "%s: %.*s", h->name, STR_ARG(text));
	if (!strs_has(list, text))
		strs_add(i->a, list, text);
}

void install_fail(struct install *i, const struct host *h, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	note(i, &i->failures, h, format, ap);
	va_end(ap);
}

void install_warn(struct install *i, const struct host *h, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	note(i, &i->warnings, h, format, ap);
	va_end(ap);
}

void install_announce(struct install *i, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	note(i, &i->effects, NULL, format, ap);
	va_end(ap);
}

void install_remark(struct install *i, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	note(i, &i->remarks, NULL, format, ap);
	va_end(ap);
}

struct str install_advice(struct install *i, struct str text)
{
	for (const struct host *h = i->hosts.v; h < i->hosts.v + i->hosts.n; h++)
		if (h->name && str_starts(text, arena_printf(i->a, "%s:", h->name)))
			return text;
	return remedy_add_flag(i->a, text, "triton ", "--as", str_of(i->operator_.name));
}

int failures_print(struct install *i, struct err *e)
{
	for (size_t k = 0; k < i->failures.n; k++)
		fprintf(stderr, "failure: %s\n",
		        arena_cstr(i->a, install_advice(i, i->failures.v[k])));
	return i->failures.n ? err_set(e, EINVAL, "the checks have failed") : 0;
}

/* --- do the hosts belong together? --- */

static void check_distinct(struct install *i, const struct host *h)
{
	for (const struct host *other = i->hosts.v; other < h; other++)
		if (str_eq(host_fact(other, "machine"), host_fact(h, "machine")))
			install_fail(i, h, "it is the same machine as %s; name it once",
			             other->name);
}

/* Without a quorum, the list of nodes may merely be behind. */
static bool was_removed(struct install *i, const struct host *h)
{
	struct leavers noted = leavers_noted(i);
	struct str node = host_fact(h, "node");

	if (host_fact(h, "retired").n)
		return true;
	return i->dc.nodes.n && !survey_node(i, h) &&
	       (i->dc.status.quorum || FIND_BY(&noted, id, node));
}

/* A reboot ends the containers and mounts of a node that was not retired. */
static const char *wipe_advice(struct install *i, const struct host *h)
{
	const char *data = arena_cstr(i->a, host_fact(h, "data"));
	const char *stop =
		host_fact(h, "retired").n ? "" : "run `systemctl disable triton`, reboot, ";

	return arena_printf(i->a, "%ssave what you need from %s/fs/volumes, and empty %s", stop,
	                    data, data)
	        .p;
}

/* The repeat of a retirement names the retired host, and must succeed. */
static void report_removed(struct install *i, const struct host *h)
{
	(host_is_leaving(i, h) ? install_warn : install_fail)(
		i, h,
		"it was removed from the data center, so leave it out; or, for it to join as a "
		"new node, do this there first: %s",
		wipe_advice(i, h));
}

static void check_member(struct install *i, const struct host *h, const struct host *first)
{
	struct str installed = host_fact(h, "installed");

	if (!str_eq(h->ca, first->ca))
		install_fail(i, h,
		             "it is a node of another data center than %s; leave it out, or "
		             "uninstall triton and delete its data there",
		             first->name);
	else if (was_removed(i, h))
		report_removed(i, h);
	if (release_compare(installed, i->release) > 0)
		install_fail(i, h, "it has %.*s, which is newer than this %s; use that release",
		             STR_ARG(installed), i->release.p);
	else if (release_compare(installed, i->release) == 0 && !str_eq(installed, i->release))
		install_warn(i, h, "it has %.*s, which may be newer than this %s",
		             STR_ARG(installed), i->release.p);
}

void checks_membership(struct install *i)
{
	const struct host *first = i->manager;
	bool has_manager = false;

	EACH_HOST (h, i) {
		check_distinct(i, h);
		if (h->state == HOST_FRESH)
			continue;
		first = first ?: h;
		has_manager |= !h->worker;
		check_member(i, h, first);
	}
	for (const struct host *h = i->hosts.v; h < i->hosts.v + i->hosts.n; h++)
		if (h->has_left && (i->leavers.n || !first))
			report_removed(i, h);
	if (!first && i->flags.remove)
		install_fail(i, NULL,
		             "--remove needs a manager among the hosts; if none is left, use "
		             "--restore");
	if (first && !has_manager)
		install_fail(i, first, "it is a worker; name a manager of its data center too");
}

/* --- can they be nodes? --- */

/* The plan opens ufw and firewalld, and the summary speaks of quotas. The other two say only that
 * something is slower. */
static bool is_worth_a_warning(const struct host *h, const struct finding *f)
{
	if (str_is(f->name, "host-firewall"))
		return !host_fact(h, "firewall").n;
	return !str_is(f->name, "quotas") && !str_is(f->name, "address") &&
	       !str_is(f->name, "kvm") && !str_is(f->name, "clones") &&
	       !str_is(f->name, "io-controller");
}

void checks_run(struct install *i, struct host *h, const char *join)
{
	const char *peer = arena_printf(i->a, "%s:%lld", h->peer_ip.p, (long long)h->peer_port).p;
	struct check_report report = { 0 };
	struct str text;
	struct err e;

	if (host_call(i, h, ARGV("check", join ? "--join" : NULL, join, "--peer", peer), &text,
	              &e)) {
		install_fail(i, NULL, "%s", e.msg);
		return;
	}
	if (json_decode(i->a, text, check_report_fields, &report, &e))
		install_fail(i, h, "`triton check` does not run there: %s", e.msg);
	for (const struct finding *f = report.checks.v; f < report.checks.v + report.checks.n;
	     f++) {
		/* What fails between nodes is only a warning to serve, but no way to begin. */
		bool fails = str_is(f->result, CHECK_FAILURE) ||
		             (str_is(f->name, "join") && str_starts(f->remedy, STR("admit ")));

		/* That is not where the data will be, and serve checks again. */
		if (h->new_disk.wanted && str_is(f->name, "file-system"))
			continue;
		if (fails || (str_is(f->result, CHECK_WARNING) && is_worth_a_warning(h, f)))
			(fails ? install_fail
			       : install_warn)(i, h, "%.*s%s%.*s", STR_ARG(f->detail),
			                       f->remedy.n ? "; remedy: " : "", STR_ARG(f->remedy));
	}
}

static void check_door_ports(struct install *i, struct host *h)
{
	struct pairs holders;
	struct str text;
	struct err e;

	if (host_call(i, h, ARGV("port_holders", "80", "443"), &text, &e)) {
		install_fail(i, NULL, "%s", e.msg);
		return;
	}
	holders = facts_parse(i->a, text);
	for (size_t k = 0; k < holders.n; k++)
		(i->flags.domain ? install_fail : install_warn)(
			i, h,
			"the door needs port %.*s, but %.*s has it; remedy: stop that for good or "
			"give it another port%s",
			STR_ARG(holders.v[k].key), STR_ARG(holders.v[k].val),
			i->flags.domain ? ", or leave out --domain for now" : "");
}

/* A door with a floating address needs no port of a node. */
void checks_door_ports(struct install *i)
{
	const struct door_status *door = &i->dc.door;

	EACH_HOST (h, i) {
		bool gets_door = door->enabled ? h->state == HOST_FRESH || h->promoted
		                               : i->flags.domain != NULL;

		if (gets_door && !h->worker && !door->address.n)
			check_door_ports(i, h);
	}
}

static void check_clock(struct install *i, const struct host *h)
{
	const struct host *first = i->manager ?: i->hosts.v;
	long long apart = llabs(h->clock_ahead_s - first->clock_ahead_s);

	if (apart > CLOCK_APART_S)
		install_fail(i, h,
		             "its clock is %lld seconds from that of %s; remedy: timedatectl "
		             "set-ntp true, on both",
		             apart, first->name);
}

/* A restart of one more node must leave a quorum, and nothing else should be amiss meanwhile. */
static void check_managers_are_up(struct install *i)
{
	for (const struct node_detail *d = i->dc.nodes.v; d < i->dc.nodes.v + i->dc.nodes.n; d++)
		if (!d->node.worker && str_is(d->node.state, "lost") && !leaver_of(i, d->node.id))
			install_fail(i, NULL,
			             "manager %.*s is down, so an upgrade could cost the quorum; "
			             "start it, or add --remove %.*s",
			             STR_ARG(d->node.name), STR_ARG(d->node.name));
}

void checks_machines(struct install *i)
{
	EACH_HOST (h, i) {
		bool upgrades = h->state == HOST_RUNNING && !h->runs_this;
		bool lacks_program = h->state == HOST_STOPPED && !host_fact(h, "enabled").n;
		struct err e;

		if (upgrades)
			check_managers_are_up(i);
		if (h->state != HOST_FRESH && !upgrades && !lacks_program)
			continue;
		if (host_stage(i, h, &e)) {
			install_fail(i, NULL, "%s", e.msg);
		} else if (h->state == HOST_FRESH) {
			checks_run(i, h, NULL);
			check_clock(i, h);
		}
	}
}
