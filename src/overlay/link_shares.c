#include "overlay/link_shares.h"

#include "base/map_values.h"
#include "os/net/tc.h"

#define BUSY_PERCENT 70
#define CALM_MS      30000
#define FIXED_SHARE  10   /* one in so many for the node, and as much for all without a class */
#define LEAST_RATE   1000 /* bytes a second */
#define LEAST_QUANTUM \
	65536          /* HTB sends at least one packet a turn, and GSO makes them this large */
#define MOST_QUANTA 16 /* a turn keeps other borrowers waiting */

bool shared_link_sample(struct shared_link *l, uint64_t sent, int64_t now_ms)
{
	uint64_t possible = l->rate * (uint64_t)(now_ms - l->sampled_ms) / 1000;

	if (l->sampled_ms && sent > l->sent && sent - l->sent >= possible / 100 * BUSY_PERCENT)
		l->busy_ms = now_ms;
	l->sent = sent;
	l->sampled_ms = now_ms;
	return l->busy_ms && now_ms - l->busy_ms < CALM_MS;
}

static void want_class(struct shared_link *l, struct netlink *nl, struct map *wanted,
                       struct tc_class c)
{
	struct str key = str_make(&c.id, sizeof c.id);

	c.rate = c.rate < LEAST_RATE ? LEAST_RATE : c.rate;
	c.ceil = l->rate;
	if (map_count(wanted, key)) /* two senders with one number share the first one's class */
		return;
	map_count_set(wanted, key, c.rate);
	if (map_count(&l->classes, key) != c.rate)
		tc_class_set(nl, l->index, &c);
}

static void want_senders(struct shared_link *l, struct netlink *nl, struct map *wanted,
                         const struct link_sender *v, size_t n)
{
	uint64_t rest = l->rate - 2 * (l->rate / FIXED_SHARE);
	double sum = 0, least = n ? (double)v[0].weight : 1;

	for (size_t i = 0; i < n; i++) {
		sum += (double)v[i].weight;
		least = (double)v[i].weight < least ? (double)v[i].weight : least;
	}
	for (size_t i = 0; i < n; i++) {
		double weight = (double)v[i].weight, quanta = weight / least;
		struct tc_class c = { .id = v[i].id,
			              .rate = (uint64_t)((double)rest * weight / sum) };

		c.quantum =
			(uint32_t)(LEAST_QUANTUM * (quanta < MOST_QUANTA ? quanta : MOST_QUANTA));
		want_class(l, nl, wanted, c);
	}
}

int shared_link_divide(struct shared_link *l, struct netlink *nl, const struct link_sender *v,
                       size_t n, struct err *e)
{
	struct tc_class fixed = { .rate = l->rate / FIXED_SHARE, .quantum = LEAST_QUANTUM };
	struct map wanted = { 0 };

	if (!l->divided && tc_shares_add(nl, l->index, l->rate, e)) {
		shared_link_reset(l, nl);
		return -1;
	}
	l->divided = true;
	for (fixed.id = TC_CLASS_UNLABELLED; fixed.id <= TC_CLASS_UNKNOWN; fixed.id++)
		want_class(l, nl, &wanted, fixed);
	want_senders(l, nl, &wanted, v, n);
	for (struct map_entry it = { 0 }; map_next_entry(&l->classes, &it);) {
		uint16_t id;

		memcpy(&id, it.key.p, sizeof id);
		if (!map_count(&wanted, it.key))
			tc_class_delete(nl, l->index, id);
	}
	map_release(&l->classes);
	l->classes = wanted;
	if (netlink_commit(nl, e) == 0)
		return 0;
	shared_link_reset(l, nl);
	return -1;
}

void shared_link_reset(struct shared_link *l, struct netlink *nl)
{
	tc_shares_delete(nl, l->index);
	map_release(&l->classes);
	l->divided = false;
}
