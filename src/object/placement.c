#include "object/placement.h"

#include "base/find.h"
#include "model/node/group.h"
#include "model/node/node_kind.h"
#include "model/node/node_ssh.h"

struct holder *holders_add(struct arena *a, struct holders *all, const struct node *n)
{
	const struct str *rack = pairs_get(&n->labels, STR("rack"));
	bool lost = str_is(n->state, "lost");

	if (lost && !n->server)
		return NULL;
	all->v = arena_more(a, all->v, all->n, sizeof(*all->v));
	all->v[all->n] = (struct holder){
		.id = n->id,
		.name = n->name,
		.rack = rack ? *rack : STR_NONE,
		.only_for = !n->worker          ? STR_NONE
		            : n->former_group.n ? STR("-")
		                                : group_name(n->group),
		.free = n->disk,
		.up = !lost,
		.failing = n->shutdown,
		.draining = str_is(n->availability, "drain"),
		.retiring = pairs_get(&n->labels, STR(LABEL_RETIRING)) != NULL,
		.worker = !node_is_manager(n),
	};
	return &all->v[all->n++];
}

const struct holder *holders_find(const struct holders *all, struct str id)
{
	return FIND_BY(all, id, id);
}

static struct str first_manager_up(const struct holders *all)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].up && !all->v[i].worker)
			return all->v[i].id;
	return STR_NONE;
}

bool holder_is_first_up(const struct holders *all, struct str id)
{
	return str_eq(first_manager_up(all), id);
}

bool holder_is_foreign(const struct holder *h, struct str group)
{
	return h && h->only_for.n && !str_eq(h->only_for, group_name(group));
}

struct str placement_stray(const struct holders *all, const struct blob_copies *c)
{
	const struct strs *lists[] = { &c->holders, &c->suspects };

	for (size_t k = 0; k < 2; k++)
		for (size_t i = 0; i < lists[k]->n; i++)
			if (holder_is_foreign(holders_find(all, lists[k]->v[i]), c->group))
				return lists[k]->v[i];
	return STR_NONE;
}

int64_t placement_possible(const struct holders *all, struct str group, int64_t wanted)
{
	int64_t active = 0;

	for (size_t i = 0; i < all->n && active < wanted; i++)
		active += !all->v[i].draining && !holder_is_foreign(&all->v[i], group);
	return active ?: 1;
}

static bool is_usable(const struct holder *h)
{
	return h && h->up && !h->draining;
}

static bool shares_rack(const struct holders *all, const struct strs *ids, const struct holder *h)
{
	for (size_t i = 0; h->rack.n && i < ids->n; i++) {
		const struct holder *other = holders_find(all, ids->v[i]);

		if (other != h && is_usable(other) && str_eq(other->rack, h->rack))
			return true;
	}
	return false;
}

/* While only one node is active, a drained one takes the second copy. No write waits for that,
 * since it may be switched off at any time. */
static const struct holder *reserve_pick(const struct holders *all, struct str group,
                                         const struct strs *have, const struct strs *skip)
{
	if (!have->n || placement_possible(all, group, 2) > 1)
		return NULL;
	for (const struct holder *h = all->v; h < all->v + all->n; h++)
		if (h->up && h->draining && !h->failing && !h->retiring &&
		    !holder_is_foreign(h, group) && !strs_has(have, h->id) &&
		    !strs_has(skip, h->id))
			return h;
	return NULL;
}

const struct holder *placement_pick(const struct holders *all, struct str group,
                                    const struct strs *have, const struct strs *skip,
                                    struct str preferred, uint64_t random)
{
	const struct holder *best = NULL;
	uint64_t total = 0;
	int best_rank = 0;

	for (size_t i = 0; i < all->n; i++) {
		const struct holder *h = &all->v[i];
		uint64_t weight = ((uint64_t)h->free >> 24) + 1;
		int rank =
			4 * !h->failing + 2 * !shares_rack(all, have, h) + str_eq(h->id, preferred);

		if (!is_usable(h) || holder_is_foreign(h, group) || rank < best_rank ||
		    strs_has(have, h->id) || strs_has(skip, h->id))
			continue;
		total = rank > best_rank ? weight : total + weight;
		best_rank = rank;
		/* Weighted reservoir sampling, with Knuth's MMIX generator. */
		random = random * 6364136223846793005u + 1442695040888963407u;
		if ((random >> 16) % total < weight)
			best = h;
	}
	return best ?: reserve_pick(all, group, have, skip);
}

bool placement_may_drop(const struct holders *all, const struct blob_copies *c, struct str id)
{
	int64_t others = 0;

	for (size_t i = 0; i < c->holders.n; i++) {
		const struct holder *h = holders_find(all, c->holders.v[i]);

		others += !str_eq(c->holders.v[i], id) && is_usable(h) &&
		          !holder_is_foreign(h, c->group);
	}
	return others >=
	       (strs_has(&c->holders, id) && !holder_is_foreign(holders_find(all, id), c->group)
	                ? c->wanted
	                : placement_possible(all, c->group, c->wanted));
}

/* A copy on a node that is down or drained stays: it costs nothing, and may yet be needed. */
static struct str surplus_of(const struct holders *all, const struct blob_copies *c)
{
	struct str worst = STR_NONE;
	int64_t least = INT64_MAX;

	for (size_t i = 0; i < c->holders.n; i++) {
		const struct holder *h = holders_find(all, c->holders.v[i]);
		int64_t merit;

		if (!is_usable(h))
			continue;
		merit = shares_rack(all, &c->holders, h) ? -1 : h->free;
		if (merit <= least) {
			least = merit;
			worst = h->id;
		}
	}
	if (c->suspects.n)
		worst = c->suspects.v[0];
	if (placement_stray(all, c).n)
		worst = placement_stray(all, c);
	return worst.n && placement_may_drop(all, c, worst) ? worst : STR_NONE;
}

/* The first of them that is up. If only workers are, a manager that has no copy. */
static struct str repairer_of(const struct holders *all, const struct strs *ids)
{
	bool any = false;

	for (size_t i = 0; i < ids->n; i++) {
		const struct holder *h = holders_find(all, ids->v[i]);

		if (h && h->up && !h->worker)
			return h->id;
		any |= h && h->up;
	}
	return any ? first_manager_up(all) : STR_NONE;
}

struct verdict placement_judge(const struct holders *all, const struct blob_copies *c)
{
	int64_t possible = placement_possible(all, c->group, c->wanted), known = 0, staying = 0;
	struct verdict v = { .surplus = surplus_of(all, c) };
	/* Such a copy may go only once enough others are up, so no lost node is waited for. */
	const bool has_stray = placement_stray(all, c).n > 0;
	const struct holder *next;
	bool is_alone;

	if (c->holders.n && holder_is_bucket(c->holders.v[0])) /* which keeps its own copies */
		return (struct verdict){ .health = BLOB_HEALTHY, .readable = 1 };
	for (size_t i = 0; i < c->holders.n; i++) {
		const struct holder *h = holders_find(all, c->holders.v[i]);

		known += h != NULL;
		v.readable += h && h->up;
		staying += h && !h->draining && !h->overdue && (h->up || !has_stray) &&
		           !holder_is_foreign(h, c->group);
	}
	if (v.readable)
		v.health = v.readable < possible ? BLOB_DEGRADED : BLOB_HEALTHY;
	else
		v.health = known ? BLOB_UNAVAILABLE : BLOB_LOST;
	is_alone = v.readable == 1 && c->wanted > 1;
	next = staying < possible || is_alone
	               ? placement_pick(all, c->group, &c->holders, &c->holders, STR_NONE, 0)
	               : NULL;
	v.needs_copy = next && (next->draining ? is_alone : staying < possible);
	v.repairer = repairer_of(all, v.readable ? &c->holders : &c->suspects);
	return v;
}
