/* The node's table of connections is everybody's, its own as well, and one that is established stays there for five days without a packet. When
 * it is nearly full, the containers' closed connections go. If those are few, the account that has most of it loses those that have
 * stalled, or if those are few too, what it has. */
#include "base/fd.h"
#include "os/net/conntrack.h"
#include "os/net/netns.h"
#include "overlay/fast_path.h"
#include "overlay/state.h"

#include <linux/netfilter/nf_conntrack_tcp.h>
#include <stdlib.h>

#define SHARE 16                                      /* who has less than one in so many does not fill the table */
#define ENOUGH 4                                      /* one in so many makes room */

struct flows {
	const struct overlay *o;
	uint32_t *account;                            /* by uplink: whose its network is, a number from 1; 0: nobody's */
	struct map own;                               /* the same by own address */
	size_t   *count;                              /* by that number */
	size_t   *stalled;                            /* likewise */
	size_t    all;                                /* also those that are nobody's */
	uint32_t  most;
	size_t    closed;                             /* of all accounts */
	bool      drop, only_closed, only_stalled;
};

static uint32_t whose(const struct flows *f, struct ip ip)
{
	size_t owner = map_count(&f->own, str_make(ip.b, ip.family == 6 ? 16 : 4));

	if (owner)
		return (uint32_t)owner;
	if (ip.family == 6 && cidr_has(plan_uplinks6(f->o->pool), ip))
		ip = ip_of_v4((uint32_t)ip.b[12] << 24 | (uint32_t)ip.b[13] << 16 | (uint32_t)ip.b[14] << 8 | ip.b[15]);
	return ip.family == 4 && cidr_has(f->o->pool, ip) ? f->account[plan_slot_of(f->o->pool, ip)] : 0;
}

static bool has_stalled(const struct conntrack_flow *c)
{
	return c->tcp_state == TCP_CONNTRACK_ESTABLISHED && c->timeout_s < FLOW_IDLE_SECONDS - FLOW_STALLED_SECONDS;
}

static bool one(void *ctx, const struct conntrack_flow *c)
{
	struct flows *f = ctx;
	uint32_t who = whose(f, c->src);

	who = who ? who : whose(f, c->answerer);
	if (f->drop)
		return who && (f->only_closed ? c->closed : who == f->most && (!f->only_stalled || has_stalled(c)));
	f->all++;
	f->closed += who && c->closed;
	f->stalled[who] += has_stalled(c);
	if (who && ++f->count[who] > f->count[f->most])
		f->most = who;
	return false;
}

int overlay_flows_drop(struct overlay *o, const struct pairs *owners, struct err *e)
{
	struct flows f = { .o = o, .account = calloc((size_t)1 << (31 - o->pool.bits), sizeof *f.account),
		.count = calloc(owners->n + 1, sizeof *f.count), .stalled = calloc(owners->n + 1, sizeof *f.stalled) };
	auto_fd netns = netns_self(e);                /* the node's; not o->netns, which a child may have closed */
	int rc;

	if (!f.account || !f.count || !f.stalled)
		abort();
	for (size_t i = 0; i < o->nnet; i++) {
		const struct str *owner = pairs_get(owners, str_of(o->net[i].id));
		uint32_t number = 0;
		struct str address;
		void *via;

		if (!owner || o->net[i].slot < 0)
			continue;
		while (!str_eq(owners->v[number++].val, *owner))
			;
		f.account[o->net[i].slot] = number;
		for (size_t at = 0; map_next(&o->net[i].own.routes.by_key, &at, &address, &via);)
			map_count_set(&f.own, address, number);
	}
	rc = netns < 0 ? -1 : conntrack_forget(netns, one, &f, e);
	f.drop = true;
	f.only_closed = f.closed && f.closed >= f.all / ENOUGH;
	f.only_stalled = f.stalled[f.most] && f.stalled[f.most] >= f.count[f.most] / ENOUGH;
	if (rc >= 0 && (f.only_closed || (f.most && f.count[f.most] >= f.all / SHARE)))
		rc = conntrack_forget(netns, one, &f, e);
	map_release(&f.own);
	free(f.account);
	free(f.count);
	free(f.stalled);
	return rc;
}
