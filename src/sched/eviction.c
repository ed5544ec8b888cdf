#include "sched/eviction.h"

#include "base/map_values.h"
#include "model/door/door.h"
#include "sched/place.h"

static bool is_larger(const struct eviction_candidate *a, const struct eviction_candidate *b)
{
	return !b || (b->limit && (!a->limit || a->limit > b->limit));
}

/* So a small sidecar is not blamed for what it shares with a large container. */
static void attribute_shared(struct eviction_candidate *all, size_t n)
{
	auto_map holders = { 0 };

	for (struct eviction_candidate *c = all; c < all + n; c++)
		for (size_t i = 0; i < c->holds.shared.n; i++)
			if (is_larger(c, map_get(&holders, c->holds.shared.v[i].key)))
				map_put(&holders, c->holds.shared.v[i].key, c);
	for (struct eviction_candidate *c = all; c < all + n; c++) {
		c->shared_bytes = -c->charged_shared;
		for (size_t i = 0; i < c->holds.shared.n; i++)
			if (map_get(&holders, c->holds.shared.v[i].key) == c) {
				map_del(&holders, c->holds.shared.v[i].key);
				c->shared_bytes += c->holds.shared.v[i].bytes;
			}
	}
}

/* What one container holds may be charged to another of its account that still runs. */
static void deduct_charged(struct eviction_candidate *all, size_t n)
{
	auto_map credit = { 0 };

	for (struct eviction_candidate *c = all; c < all + n; c++)
		if (c->shared_bytes < 0) {
			map_count_set(&credit, c->account,
			              map_count(&credit, c->account) + (size_t)-c->shared_bytes);
			c->shared_bytes = 0;
		}
	for (struct eviction_candidate *c = all; c < all + n; c++) {
		int64_t left = (int64_t)map_count(&credit, c->account);
		int64_t used = left < c->shared_bytes ? left : c->shared_bytes;

		c->shared_bytes -= used;
		map_count_set(&credit, c->account, (size_t)(left - used));
	}
}

const struct eviction_candidate *eviction_choose(struct eviction_candidate *all, size_t n)
{
	const struct eviction_candidate *worst = NULL;
	int64_t most = 0;

	attribute_shared(all, n);
	deduct_charged(all, n);
	for (const struct eviction_candidate *c = all; c < all + n; c++) {
		int64_t excess = c->holds.lock_bytes + c->holds.socket_bytes + c->shared_bytes -
		                 EVICTION_FACTOR * c->limit;

		if (c->limit && excess > most) {
			worst = c;
			most = excess;
		}
	}
	return worst;
}

struct memory_user memory_user_of(const struct container *c, int64_t used)
{
	struct place_need need = place_need_of(c);

	if (!c->host.memory && pairs_get(&c->config.labels, STR(LABEL_BUILD)))
		return (struct memory_user){ CLAIM_BUILD_STEP, 0, used };
	if (c->booking.overcommits)
		return (struct memory_user){ CLAIM_OVERCOMMIT, need.size.memory, used };
	if (need.elastic && container_is_door(c))
		return (struct memory_user){ CLAIM_STATED, used, used };
	return (struct memory_user){ need.elastic ? CLAIM_DEFAULT : CLAIM_STATED, need.size.memory,
		                     used };
}

static void share_among_defaults(struct memory_user *all, size_t n, int64_t offer)
{
	int64_t defaults = 0, share;

	for (const struct memory_user *u = all; u < all + n; u++)
		if (u->claim == CLAIM_DEFAULT)
			defaults++;
		else
			offer -= u->reserved;
	share = defaults && offer > 0 ? offer / defaults : 0;
	for (struct memory_user *u = all; u < all + n; u++)
		if (u->claim == CLAIM_DEFAULT && u->reserved > share)
			u->reserved = share;
}

static bool goes_before(const struct memory_user *a, const struct memory_user *b)
{
	if ((a->claim == CLAIM_BUILD_STEP) != (b->claim == CLAIM_BUILD_STEP))
		return a->claim == CLAIM_BUILD_STEP;
	return a->used - a->reserved > b->used - b->reserved;
}

const struct memory_user *eviction_choose_overcommitted(struct memory_user *all, size_t n,
                                                        int64_t offer)
{
	const struct memory_user *worst = NULL;

	share_among_defaults(all, n, offer);
	for (const struct memory_user *u = all; u < all + n; u++)
		if (u->claim != CLAIM_STATED && u->used - u->reserved >= EVICTION_EXCESS_MIN &&
		    (!worst || goes_before(u, worst)))
			worst = u;
	return worst;
}
