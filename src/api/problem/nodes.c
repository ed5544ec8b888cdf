/* Problems of nodes and their machines. */
#include "api/problem/list.h"

#include "model/check.h"
#include "model/node_address.h"
#include "model/node_kind.h"
#include "model/system.h"
#include "model/tidy.h"

#include <stdlib.h>

#define DISK_WARNING_PERCENT  15 /* free */
#define DISK_CRITICAL_PERCENT 5

void check_node_down(struct arena *a, const struct node_status *n, struct problem *p)
{
	struct str why = n->problem;

	if (str_is(n->state, "up"))
		return;
	if (str_starts(why, n->id)) /* "ID: connect to ..." */
		why = str_drop(why, n->id.n + 2);
	if (n->planned.n) {
		p->wait = WAIT_LONG;
		p->text = arena_printf(a, "it is %.*s; start it, or run `triton node remove %.*s`",
		                       STR_ARG(n->planned), STR_ARG(n->name));
	} else if (str_is(n->state, "lost") && !n->server) {
		p->text =
			arena_printf(a,
		                     "it is known only from the backup; when all data is restored, "
		                     "run `triton node remove --force %.*s`",
		                     STR_ARG(n->name));
	} else if (str_is(n->state, "lost")) {
		p->level = PROBLEM_CRITICAL;
		p->text = arena_printf(
			a,
			"%.*s%sit is lost; bring it back, or run `triton node remove "
			"%.*s` if it is gone for good, which restores its volumes on other nodes "
			"without the writes since their newest copies",
			STR_ARG(why), why.n ? "; " : "", STR_ARG(n->name));
	} else {
		p->text = arena_printf(a, "%.*s; check its network, and `triton log` on that node",
		                       STR_ARG(why));
	}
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
		"its disk has %lld %% left (%lld MiB), so it keeps no removed "
		"volumes; remove images or volumes, or move some with `triton volume move`",
		(long long)percent, (long long)(n->disk_free >> 20));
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

/* A second manager does not vote, so nothing is gained below three nodes. */
int find_missing_voters(struct problem_search *s, struct err *e)
{
	const struct node_statuses *all = &s->dc->nodes;
	struct str remedy = STR("");
	size_t managers = 0;

	(void)e;
	for (const struct node_status *n = all->v; n < all->v + all->n; n++)
		managers += n->server && !str_is(n->role, "worker");
	for (const struct node_status *n = all->v; n < all->v + all->n; n++) {
		if (managers >= MANAGERS_ADVISED || !str_is(n->role, "worker") ||
		    !str_is(n->state, "up"))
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
