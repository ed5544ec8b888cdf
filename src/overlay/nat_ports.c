#include "overlay/nat_ports.h"

#include "base/map_values.h"
#include "os/net/conntrack.h"
#include "overlay/state.h"

/* Without gaps: its bytes are a key. */
struct use {
	uint32_t account; /* a number from 1; 0: all together */
	uint16_t port;
	uint8_t udp;
	struct ip server;
};
_Static_assert(sizeof(struct use) == 7 + sizeof(struct ip), "no gaps");

struct census {
	struct nat_limits limits;
	struct map accounts; /* uplink address -> number */
	struct map uses;     /* -> how many */
	struct map confined; /* numbers */
	bool any_full;
};

#define KEY(x) str_make(&(x), sizeof(x))

static struct ip uplink_of(const struct net *n, size_t family)
{
	return family ? plan_uplink6(n->uplink_net) : n->uplink_net;
}

static void number_accounts(struct census *c, const struct overlay *o, const struct pairs *owners)
{
	auto_map numbers = { 0 };

	for (const struct net *n = o->net; n < o->net + o->nnet; n++) {
		const struct str *owner = pairs_get(owners, str_of(n->id));

		if (!owner || n->slot < 0)
			continue;
		if (!map_count(&numbers, *owner))
			map_count_set(&numbers, *owner, numbers.n + 1);
		for (size_t f = 0; f < 2; f++) {
			struct ip uplink = uplink_of(n, f);

			map_count_set(&c->accounts, KEY(uplink), map_count(&numbers, *owner));
		}
	}
}

static struct use use_of(const struct census *c, const struct conntrack_flow *f)
{
	return (struct use){ .account = (uint32_t)map_count(&c->accounts, KEY(f->src)),
		             .port = f->answerer_port,
		             .udp = f->udp,
		             .server = f->answerer };
}

static size_t count_use(struct census *c, struct use u)
{
	size_t count = map_count(&c->uses, KEY(u)) + 1;

	map_count_set(&c->uses, KEY(u), count);
	return count;
}

static bool count_flow(void *ctx, const struct conntrack_flow *f)
{
	struct census *c = ctx;
	struct use u = use_of(c, f);
	uint32_t account = u.account;

	if (!account)
		return false;
	if (count_use(c, u) >= c->limits.many)
		map_count_set(&c->confined, KEY(account), 1);
	u.account = 0;
	c->any_full |= count_use(c, u) >= c->limits.full;
	return false;
}

static bool is_excess(void *ctx, const struct conntrack_flow *f)
{
	const struct census *c = ctx;
	struct use u = use_of(c, f);

	if (!u.account || f->nat_port <= RULES_NAT_LAST ||
	    map_count(&c->uses, KEY(u)) < c->limits.many)
		return false;
	u.account = 0;
	return map_count(&c->uses, KEY(u)) >= c->limits.full;
}

static int confine(const struct census *c, const struct overlay *o, struct err *e)
{
	auto_nft t = NFT_INIT;

	if (nft_open(&t, -1, e))
		return -1;
	for (size_t f = 0; f < (o->v6 ? 2 : 1); f++) {
		nft_table_use(&t, families[f].nft, o->table);
		nft_set_flush(&t, RULES_CONFINED);
		for (const struct net *n = o->net; n < o->net + o->nnet; n++) {
			struct ip uplink = uplink_of(n, f);
			struct nft_tuple key = rules_address(uplink);
			uint32_t account = (uint32_t)map_count(&c->accounts, KEY(uplink));

			if (map_count(&c->confined, KEY(account)))
				nft_elem(&t, RULES_CONFINED, &key, NULL);
		}
	}
	return nft_commit(&t, e);
}

int overlay_nat_ports_share(const struct overlay *o, const struct pairs *owners,
                            struct nat_limits limits, struct err *e)
{
	struct census c = { .limits = limits };
	int rc;

	number_accounts(&c, o, owners);
	rc = conntrack_forget(-1, count_flow, &c, e) < 0 || confine(&c, o, e) ? -1 : 0;
	if (rc == 0 && c.any_full)
		rc = conntrack_forget(-1, is_excess, &c, e);
	map_release(&c.accounts);
	map_release(&c.uses);
	map_release(&c.confined);
	return rc;
}
