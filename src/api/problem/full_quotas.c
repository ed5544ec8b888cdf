/* Volumes, containers and accounts that have nearly used up their room on a disk
 * (node/volume/disk_holders.h). */
#include "api/problem/list.h"

#include "store/account/disk_holdings.h"
#include "store/state_walk.h"
#include "store/view_records.h"

#include <sys/param.h>

static const char *usage_text(struct arena *a, const struct full_quota *it)
{
	return arena_printf(a, "it has used %d %% or more of %s of %lld MiB, at which writes fail",
	                    QUOTA_FULL_PERCENT,
	                    it->of_files ? "the number of files that go with its quota"
	                                 : "its quota",
	                    (long long)(it->limit >> 20))
	        .p;
}

/* A node is believed only about what it has. */
static void volume_report(struct problem_search *s, const struct node *n,
                          const struct full_quota *it)
{
	struct volume v = { 0 };

	if (view_get(s->t, s->a, key_make(s->a, KEY_VOLUME, it->account, it->name), volume_fields,
	             &v, NULL) == 1 &&
	    str_eq(v.node, n->id))
		problem_reportf(
			s, (struct problem){ v.account, STR("volume"), .name = v.name },
			"%s; delete files in it, or run `triton volume set %.*s size=%lldm`",
			usage_text(s->a, it), STR_ARG(v.name), (long long)(it->limit >> 20) * 2);
}

static void container_report(struct problem_search *s, const struct node *n,
                             const struct full_quota *it)
{
	struct container c = { 0 };

	if (view_get(s->t, s->a, key_make(s->a, KEY_CONTAINER, it->account, it->name),
	             container_fields, &c, NULL) == 1 &&
	    str_eq(c.node, n->id))
		problem_reportf(s, (struct problem){ c.account, STR("container"), .name = c.name },
		                "%s; delete files in it, or give it a larger package",
		                usage_text(s->a, it));
}

int find_full_quotas(struct problem_search *s, struct err *e)
{
	struct nodes all = { 0 };

	if (view_nodes(s->t, s->a, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		for (size_t i = 0; i < n->full_quotas.n && !node_is_lost(n); i++) {
			const struct full_quota *it = &n->full_quotas.v[i];

			if (!s->account.n || str_eq(it->account, s->account))
				(it->is_volume ? volume_report : container_report)(s, n, it);
		}
	return 0;
}

static void limit_check(struct problem_search *s, struct arena *a, const struct account *owner)
{
	struct disk_held held = disk_held_read(object_tree_of(s->t, a), owner->login, STR_NONE);
	int64_t bytes = held.on_nodes + held.in_books, limit = owner->limits.disk;
	struct problem p = { owner->login, STR("account"), .name = owner->login };

	if (bytes < limit / 100 * QUOTA_FULL_PERCENT)
		return;
	p.level = limit - bytes < MAX(limit / 100, 1 << 20) ? PROBLEM_CRITICAL : PROBLEM_WARNING;
	problem_reportf(
		s, p,
		"it stores %lld MiB, and its files cannot grow beyond its disk limit of %lld "
		"MiB; delete files, containers, images or the build cache, or ask the operator for "
		"more. `docker system df -v` shows what takes the room",
		(long long)(bytes >> 20), (long long)(limit >> 20));
}

int find_reached_disk_limits(struct problem_search *s, struct err *e)
{
	auto_records all =
		view_records(s->t, key_make(s->a, KEY_ACCOUNT, s->account), account_fields, e);
	struct account owner;

	while (RECORDS_NEXT(&all, &owner))
		if (owner.limits.disk && (!s->account.n || str_eq(owner.login, s->account)))
			limit_check(s, &all.a, &owner);
	return all.failed ? -1 : 0;
}

static void paused_report(struct problem_search *s, const struct disk_holding *it, struct str id,
                          struct str cause)
{
	struct container c = { 0 };

	if (view_get(s->t, s->a, key_make(s->a, KEY_CONTAINER, it->account, id), container_fields,
	             &c, NULL) == 1 &&
	    c.want_paused)
		problem_reportf(
			s,
			(struct problem){ c.account, STR("container"), c.name,
		                          .level = PROBLEM_CRITICAL },
			"it was paused because its files grew fastest, and %s. It goes on by "
			"itself when "
			"there is room. Delete files in its volumes with another container, or "
			"remove it; `docker unpause %.*s` lasts only until it writes more",
			cause.p, STR_ARG(c.name));
}

int check_disk_holding(struct problem_search *s, const void *record, struct err *e)
{
	const struct disk_holding *it = record;
	struct str cause = STR("the account has reached its disk limit");
	struct node n = { 0 };

	if (!it->is_stopped && !it->paused.n)
		return 0;
	if (view_get(s->t, s->a, key_make(s->a, KEY_NODE, it->node), node_fields, &n, e) < 0)
		return -1;
	if (!n.id.n || node_is_lost(&n))
		return 0;
	if (it->is_stopped) {
		cause = arena_printf(
			s->a,
			"the disk of node %.*s is nearly full, and with %lld MiB the account "
			"has had its share of it",
			STR_ARG(n.name), (long long)((it->bytes + it->other) >> 20));
		problem_reportf(
			s,
			(struct problem){ it->account, STR("node"), n.name,
		                          .level = PROBLEM_CRITICAL },
			"%s, so its files there cannot grow. Delete files, or move a volume with "
			"`triton volume move`; writes then succeed again",
			cause.p);
	}
	for (size_t i = 0; i < it->paused.n; i++)
		if (!strs_has(&(struct strs){ it->paused.v, i }, it->paused.v[i]))
			paused_report(s, it, it->paused.v[i], cause);
	return 0;
}
