/* Problems of nodes and their machines. */
#include "api/problem/list.h"

#include "base/version.h"
#include "model/messages.h"
#include "model/node/check.h"
#include "model/node/node_address.h"
#include "model/node/node_kind.h"
#include "model/node/node_ssh.h"
#include "model/node/system.h"
#include "model/node/tidy.h"

#include <stdlib.h>

#define DISK_WARNING_PERCENT  15 /* free */
#define DISK_CRITICAL_PERCENT 5

/* Without a quorum no node is declared lost, and the silent managers can only go together. */
static struct str silent_managers(const struct problem_search *s)
{
	const struct node_statuses *all = &s->dc->nodes;
	struct strs names = { 0 };

	for (const struct node_status *n = all->v; n < all->v + all->n; n++)
		if (n->server && !str_is(n->state, "up") && !str_is(n->role, "worker"))
			strs_add(s->a, &names, n->name);
	return strs_join(s->a, &names, ',');
}

/* Their removals belong in one plan, since each may have had the copies of the other's data. */
static struct str lost_nodes(const struct problem_search *s)
{
	const struct node_statuses *all = &s->dc->nodes;
	struct strs names = { 0 };

	for (const struct node_status *n = all->v; n < all->v + all->n; n++)
		if (n->server && str_is(n->state, "lost") && !n->planned.n)
			strs_add(s->a, &names, n->name);
	return strs_join(s->a, &names, ',');
}

static int survivors_read(const struct problem_search *s, struct nodes *out, struct err *e)
{
	const struct node_statuses *all = &s->dc->nodes;

	for (const struct node_status *n = all->v; n < all->v + all->n; n++) {
		struct node record = { 0 };

		if (!str_is(n->state, "up"))
			continue;
		if (view_get(s->t, s->a, key_make(s->a, KEY_NODE, n->id), node_fields, &record, e) <
		    0)
			return -1;
		ARENA_APPEND(s->a, out, record);
	}
	return 0;
}

/* `triton install` does more, such as making a third manager, but needs SSH. */
static const char *removal_command(struct arena *a, struct str name, const struct nodes *survivors)
{
	struct str install = install_remove_command(a, name, survivors);

	return install.n ? install.p : arena_printf(a, "triton node remove %.*s", STR_ARG(name)).p;
}

static struct str recovery_remedy(const struct problem_search *s, const struct nodes *survivors)
{
	struct str names = silent_managers(s);
	struct str install = install_remove_command(s->a, names, survivors);

	return arena_printf(
		s->a, "there is no quorum; bring it back, or %s `%s` if %s gone for good",
		install.n ? "run" : "see", install.n ? install.p : "triton help recover",
		str_find(names, ',') < 0 ? "it is" : "all silent managers are");
}

static struct str loss_remedy(const struct problem_search *s, struct str name,
                              const struct nodes *survivors)
{
	struct str names = lost_nodes(s), install = install_remove_command(s->a, names, survivors);

	if (install.n && !str_eq(names, name))
		return arena_printf(s->a, "run `%s` if all of those are gone for good", install.p);
	return arena_printf(s->a, "run `%s` if it is gone for good",
	                    removal_command(s->a, name, survivors));
}

/* By its record, since nobody asks a lost node why it is silent. */
static bool node_is_too_old(const struct problem_search *s, const struct node_status *n)
{
	struct node record = { 0 };
	struct err unknown;

	return view_get(s->t, s->a, key_make(s->a, KEY_NODE, n->id), node_fields, &record,
	                &unknown) > 0 &&
	       record.records < RECORDS_0_8;
}

static void node_down_report(struct problem_search *s, const struct node_status *n,
                             const struct nodes *survivors)
{
	struct problem p = { .kind = STR("node"), .name = n->name };
	struct str said = n->problem, why;
	bool is_too_old = node_is_too_old(s, n);

	if (str_starts(said, n->id)) /* "ID: connect to ..." */
		said = str_drop(said, n->id.n + 2);
	why = said.n ? arena_printf(s->a, "%.*s; ", STR_ARG(said)) : STR("");
	if (is_too_old)
		why = STR("it " MSG_NODE_TOO_OLD "; ");
	if (n->planned.n) {
		p.wait = WAIT_LONG;
		problem_reportf(s, p, "%sit is %.*s; start it, or run `%s`",
		                is_too_old ? why.p : "", STR_ARG(n->planned),
		                removal_command(s->a, n->name, survivors));
	} else if (!n->server && str_is(n->state, "lost")) {
		p.wait = WAIT_LONG;
		problem_reportf(s, p,
		                "it is known only from the backup; when all data is restored, "
		                "run `triton node remove --force %.*s`",
		                STR_ARG(n->name));
	} else if (s->stale && !str_is(n->role, "worker")) {
		p.level = PROBLEM_CRITICAL;
		problem_reportf(s, p, "%s%s", why.p, recovery_remedy(s, survivors).p);
	} else if (str_is(n->state, "lost")) {
		p.level = PROBLEM_CRITICAL;
		problem_reportf(
			s, p,
			"%sit is lost; bring it back, or %s, which restores its volumes on other "
			"nodes without the writes since their newest copies",
			why.p, loss_remedy(s, n->name, survivors).p);
	} else {
		problem_reportf(s, p, "%scheck its network, and `triton log` on that node", why.p);
	}
}

int find_down_nodes(struct problem_search *s, struct err *e)
{
	const struct node_statuses *all = &s->dc->nodes;
	struct nodes survivors = { 0 };

	for (const struct node_status *n = all->v; n < all->v + all->n; n++) {
		if (str_is(n->state, "up"))
			continue;
		if (!survivors.n && survivors_read(s, &survivors, e))
			return -1;
		node_down_report(s, n, &survivors);
	}
	return 0;
}

/* The client drives a removal, since that needs SSH. One that is under way looks the same. */
int find_unfinished_removals(struct problem_search *s, struct err *e)
{
	struct nodes up = { 0 };

	if (survivors_read(s, &up, e))
		return -1;
	for (const struct node *n = up.v; n < up.v + up.n; n++) {
		if (!pairs_get(&n->labels, STR(LABEL_RETIRING)) ||
		    !str_is(n->availability, "drain"))
			continue;
		problem_reportf(
			s,
			(struct problem){ .kind = STR("node"), .name = n->name, .wait = WAIT_LONG },
			"it is drained for its removal, so it takes no tasks, although DNS may "
			"still "
			"lead to it. Unless that command still runs, finish with `%s`, or keep the "
			"node with `triton node activate %.*s`",
			removal_command(s->a, n->name, &up), STR_ARG(n->name));
	}
	return 0;
}

int find_no_active_node(struct problem_search *s, struct err *e)
{
	const struct node_statuses *all = &s->dc->nodes;
	struct str drained = STR_NONE;

	(void)e;
	for (const struct node_status *n = all->v; n < all->v + all->n; n++) {
		if (!str_is(n->state, "up"))
			continue;
		if (!n->availability.n || str_is(n->availability, "active"))
			return 0;
		drained = n->name;
	}
	if (drained.n && !s->stale)
		problem_reportf(s,
		                (struct problem){ .kind = STR("nodes"), .level = PROBLEM_CRITICAL },
		                "none that is up is active, so every new container is refused; run "
		                "`triton node activate %.*s`",
		                STR_ARG(drained));
	return 0;
}

void check_node_disk(struct arena *a, const struct node_status *n, struct problem *p)
{
	int64_t percent = n->stale || n->disk < 100 ? 100 : n->disk_free / (n->disk / 100);

	if (n->stale || !disk_is_short(n->disk, n->disk_free))
		return;
	p->level = percent < DISK_CRITICAL_PERCENT ? PROBLEM_CRITICAL : PROBLEM_WARNING;
	if (percent >= DISK_WARNING_PERCENT)
		p->level = PROBLEM_NOTICE;
	p->text = arena_printf(
		a,
		"its disk has %lld %% left (%lld MiB), so the accounts that hold most there "
		"lose their removed volumes and older snapshots; `triton node df %.*s` shows what "
		"fills it, and how to free that",
		(long long)percent, (long long)(n->disk_free >> 20), STR_ARG(n->name));
}

static bool is_bare(const struct node_status *n)
{
	return str_starts(n->os, STR(SYSTEM_OS));
}

void check_node_raid(struct arena *a, const struct node_status *n, struct problem *p)
{
	if (str_is(n->disks.raid, "rebuilding")) {
		p->wait = WAIT_LONG;
		p->text = arena_printf(a, "its RAID is rebuilding, %lld %% done; wait for it",
		                       (long long)n->disks.percent);
	} else if (str_is(n->disks.raid, "degraded")) {
		p->level = PROBLEM_CRITICAL;
		p->text = arena_printf(
			a, "its RAID is DEGRADED, with %lld of %lld disks; replace one (%s)",
			(long long)n->disks.active, (long long)n->disks.wanted,
			is_bare(n)
				? arena_printf(a, "`triton node disk list %.*s`", STR_ARG(n->name))
					  .p
				: "see /proc/mdstat there");
	}
}

void check_node_filesystem(struct arena *a, const struct node_status *n, struct problem *p)
{
	p->level = PROBLEM_CRITICAL;
	p->wait = WAIT_NONE;
	if (n->disks.errors)
		p->text = arena_printf(a, "its file system is DAMAGED; %s",
		                       is_bare(n) ? "it reboots to repair it"
		                                  : "unmount it and run e2fsck or xfs_repair");
}

void check_node_host(struct arena *a, const struct node_status *n, struct problem *p)
{
	p->level = PROBLEM_CRITICAL;
	for (size_t i = 0; i < n->warnings.n; i++)
		p->text = arena_printf(a, "%.*s%s%.*s", STR_ARG(p->text), i ? "; also, " : "",
		                       STR_ARG(n->warnings.v[i]));
}

void check_node_clock(struct arena *a, const struct node_status *n, struct problem *p)
{
	if (llabs(n->clock_ahead_s) > CLOCK_APART_S)
		p->text = arena_printf(a,
		                       "its clock is %lld s %s the data center's time; remedy: "
		                       "timedatectl set-ntp true",
		                       llabs(n->clock_ahead_s),
		                       n->clock_ahead_s > 0 ? "ahead of" : "behind");
}

int find_encryption_problems(struct problem_search *s, struct err *e)
{
	const struct pairs *all = &s->dc->encryption_problems;

	(void)e;
	for (const struct pair *p = all->v; p < all->v + all->n; p++)
		problem_report(
			s, (struct problem){ .kind = STR("node"), .name = p->key, .text = p->val });
	return 0;
}

/* A second manager does not vote, so nothing is gained below three nodes. A worker of another
 * group is not proposed, since its tenants would then run beside the keys. */
int find_missing_voters(struct problem_search *s, struct err *e)
{
	const struct node_statuses *all = &s->dc->nodes;
	struct str remedy = STR(""), group = STR("");
	size_t managers = 0;

	(void)e;
	for (const struct node_status *n = all->v; n < all->v + all->n; n++) {
		if (n->server && !str_is(n->role, "worker")) {
			managers++;
			group = n->group;
		}
	}
	for (const struct node_status *n = all->v; n < all->v + all->n; n++) {
		if (managers >= MANAGERS_ADVISED || !str_is(n->role, "worker") ||
		    !str_is(n->state, "up") || !str_eq(n->group, group))
			continue;
		remedy = arena_printf(s->a, "%s%s`triton node promote %.*s`", remedy.p,
		                      remedy.n ? " and " : "", STR_ARG(n->name));
		managers++;
	}
	if (remedy.n && managers >= MANAGERS_ADVISED)
		problem_reportf(s, (struct problem){ .kind = STR("voters"), .wait = WAIT_LONG },
		                "only one node votes, so its loss stops all changes; run %s",
		                remedy.p);
	return 0;
}

int find_exposed_links(struct problem_search *s, struct err *e)
{
	const struct node *exposed = NULL;
	struct nodes all = { 0 };
	size_t members = 0;

	if (!str_is(s->dc->encryption, "off"))
		return 0;
	if (view_nodes(s->t, s->a, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		members += n->server != 0;
		if (n->server && address_is_public_ipv4(node_ip(n)))
			exposed = n;
	}
	if (exposed && members > 1)
		problem_reportf(
			s, (struct problem){ .kind = STR("links"), .wait = WAIT_LONG },
			"containers' traffic reaches node %.*s in clear text, at the public "
			"address %.*s; run `triton datacenter set encryption on`",
			STR_ARG(exposed->name), STR_ARG(node_ip(exposed)));
	return 0;
}
