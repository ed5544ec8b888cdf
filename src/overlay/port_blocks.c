#include "overlay/port_blocks.h"

#include "base/map_values.h"
#include "model/door/door.h"
#include "os/net/conntrack.h"
#include "overlay/state.h"

#include <netinet/in.h>
#include <stdio.h>
#include <sys/param.h>

#define CHAIN    "postrouting"
#define PRIORITY 99 /* before the node's other NAT */
#define BACKENDS "backends"

/* Linux tries up to 128 ports of a range, and only for the last 32 does it take over the port of a
 * closed connection. So an owner that churns is given a random window of its block each time. The
 * others are not, since a window can be full while the block has room. */
#define WINDOW_PORTS    32
#define WINDOW_DRAWS    (PORT_BLOCK_PORTS(PORT_BLOCK_SIZES - 1) / WINDOW_PORTS)
#define WINDOW_NETWORKS 32 /* of one owner, since each has an element for every draw */

/* The key of each begins with the address of an uplink. */
enum { OPENED, BLOCKS, WINDOWS };
static const char *const map_names[BLOCK_MAPS] = { "opened", "blocks", "windows" };

#define KEY(x) str_make(&(x), sizeof(x))

static struct ip uplink_of(const struct net *n, size_t f)
{
	return f ? plan_uplink6(n->uplink_net) : n->uplink_net;
}

static struct cidr uplinks_of(const struct overlay *o, size_t f)
{
	return f ? plan_uplinks6(o->pool) : o->pool;
}

static size_t family_count(const struct overlay *o)
{
	return o->v6 ? 2 : 1;
}

/* From the addresses of the uplinks, in both families, to their owners. */
static struct map owners_by_uplink(const struct overlay *o, const struct port_owners *all)
{
	auto_map by_network = { 0 };
	struct map by_uplink = { 0 };

	for (size_t i = 0; i < all->n; i++)
		for (size_t k = 0; k < all->v[i]->networks.n; k++)
			map_put(&by_network, all->v[i]->networks.v[k], all->v[i]);
	for (const struct net *n = o->net; n < o->net + o->nnet; n++) {
		struct port_owner *owner = map_get(&by_network, str_of(n->id));

		for (size_t f = 0; owner && n->slot >= 0 && f < 2; f++) {
			struct nft_tuple key = rules_address(uplink_of(n, f));

			map_put(&by_uplink, str_make(key.b, key.n), owner);
		}
	}
	return by_uplink;
}

/* --- the table --- */

static const char *table_name(const struct overlay *o, char out[OVERLAY_TABLE_MAX])
{
	snprintf(out, OVERLAY_TABLE_MAX, "%.27s-nat", o->table);
	return out;
}

/* The door connects to the containers of all accounts, and stays on the node. */
static void door_rule(struct nft *n)
{
	struct nft_tuple key;
	struct ip backends;

	ip_parse(STR(DOOR_BACKENDS_IP), &backends);
	key = rules_address(backends);
	nft_set(n, BACKENDS, (enum nft_key[]){ NFT_KEY_IP, NFT_KEY_END }, NULL);
	nft_elem(n, BACKENDS, &key, NULL);
	nft_rule(n, CHAIN);
	nft_ct_daddr_in(n, BACKENDS);
	nft_verdict(n, NFT_ACCEPT);
}

/* A client whose first packet is dropped sends it again, and by then its account has a block. */
static void table_queue(struct overlay *o, size_t f, const char *table)
{
	static const enum nft_key range[] = { NFT_KEY_PORT, NFT_KEY_PORT, NFT_KEY_END };
	enum nft_key ip = f ? NFT_KEY_IP6 : NFT_KEY_IP;
	struct nft *n = &o->nft;

	nft_table_replace(n, families[f].nft, table);
	nft_set(n, map_names[OPENED], (enum nft_key[]){ ip, NFT_KEY_END }, NULL);
	nft_set_counted(n);
	nft_set(n, map_names[BLOCKS], (enum nft_key[]){ ip, NFT_KEY_END }, range);
	nft_set(n, map_names[WINDOWS], (enum nft_key[]){ ip, NFT_KEY_NUMBER, NFT_KEY_END }, range);
	nft_chain(n, CHAIN, NFT_NAT, NFT_POSTROUTING, PRIORITY, NFT_ACCEPT);
	nft_rule(n, CHAIN);
	nft_saddr(n, NFT_NOT, uplinks_of(o, f));
	nft_verdict(n, NFT_ACCEPT);
	if (families[f].ip == 4)
		door_rule(n);
	nft_rule(n, CHAIN);
	nft_saddr_in(n, NFT_IS, map_names[OPENED]);
	nft_l4proto(n, IPPROTO_TCP);
	nft_masquerade_by_source(n, map_names[WINDOWS], WINDOW_DRAWS);
	nft_rule(n, CHAIN);
	nft_masquerade_by_source(n, map_names[BLOCKS], 0);
	nft_rule(n, CHAIN);
	nft_iif(n, NFT_IS, o->uplinks); /* not the test of the host's firewall */
	nft_oif(n, NFT_NOT, o->uplinks);
	nft_counter(n);
	nft_verdict(n, NFT_DROP);
}

static void range_add(struct nft_elems *map, const struct nft_tuple *key, int first, int ports)
{
	struct nft_tuple range = { 0 };

	nft_add_port(&range, (uint16_t)first);
	nft_add_port(&range, (uint16_t)(first + ports - 1));
	nft_elems_add(map, key, &range);
}

static void windows_add(struct nft_elems *map, struct nft_tuple uplink, int first, int ports)
{
	for (int draw = 0; draw < WINDOW_DRAWS; draw++) {
		struct nft_tuple key = uplink;

		nft_add_number(&key, (uint32_t)draw);
		range_add(map, &key, first + draw * WINDOW_PORTS % ports, WINDOW_PORTS);
	}
}

static struct block_maps maps_of(const struct map *by_uplink, size_t f)
{
	struct block_maps want = { 0 };
	auto_map windowed = { 0 }; /* a block's first port -> how many networks */

	for (struct map_entry it = { 0 }; map_next_entry(by_uplink, &it);) {
		const struct port_owner *owner = it.val;
		struct nft_tuple key = { .n = it.key.n };
		int first, ports;

		if (owner->size < 0 || it.key.n != (f ? 16 : 4))
			continue;
		memcpy(key.b, it.key.p, key.n);
		first = owner->first[owner->size];
		ports = PORT_BLOCK_PORTS(owner->size);
		nft_elems_add(&want.of[OPENED], &key, NULL);
		range_add(&want.of[BLOCKS], &key, first, ports);
		if (!owner->churns || ports <= WINDOW_PORTS ||
		    map_count(&windowed, KEY(first)) == WINDOW_NETWORKS)
			continue;
		map_count_set(&windowed, KEY(first), map_count(&windowed, KEY(first)) + 1);
		windows_add(&want.of[WINDOWS], key, first, ports);
	}
	return want;
}

void block_maps_release(struct block_maps *m)
{
	for (size_t i = 0; i < BLOCK_MAPS; i++)
		nft_elems_release(&m->of[i]);
}

static int table_remove(struct overlay *o, size_t f, const char *table, struct err *e)
{
	int found = nft_table_exists(&o->nft, families[f].nft, table, e);

	block_maps_release(&o->blocks.maps[f]);
	o->blocks.known[f] = false;
	if (found <= 0)
		return found;
	nft_table_delete(&o->nft, families[f].nft, table);
	return nft_commit(&o->nft, e);
}

/* `want` is taken. */
static int table_become(struct overlay *o, size_t f, const char *table, struct block_maps want,
                        struct err *e)
{
	bool known = o->blocks.known[f];

	if (known)
		nft_table_use(&o->nft, families[f].nft, table);
	else
		table_queue(o, f, table);
	for (size_t i = 0; i < BLOCK_MAPS; i++)
		nft_set_become(&o->nft, map_names[i], &o->blocks.maps[f].of[i], known, &want.of[i]);
	o->blocks.known[f] = nft_commit(&o->nft, e) == 0;
	return o->blocks.known[f] ? 0 : -1;
}

int overlay_port_blocks_set(struct overlay *o, const struct port_owners *all, struct err *e)
{
	auto_map by_uplink = all ? owners_by_uplink(o, all) : (struct map){ 0 };
	char table[OVERLAY_TABLE_MAX];

	table_name(o, table);
	o->blocks.on = all;
	if (nft_again(&o->nft, o->netns, e))
		return -1;
	for (size_t f = 0; f < (all ? family_count(o) : 2); f++)
		if (all ? table_become(o, f, table, maps_of(&by_uplink, f), e)
		        : table_remove(o, f, table, e))
			return err_wrap(e, "the blocks of source ports");
	return 0;
}

int port_blocks_repair(struct overlay *o, struct err *e)
{
	char table[OVERLAY_TABLE_MAX];

	for (size_t f = 0; o->blocks.on && f < family_count(o); f++) {
		int found = nft_table_exists(&o->nft, families[f].nft, table_name(o, table), e);
		struct block_maps had = o->blocks.maps[f];

		if (found < 0)
			return -1;
		if (found && o->blocks.known[f])
			continue;
		o->blocks.maps[f] = (struct block_maps){ 0 };
		o->blocks.known[f] = false;
		if (table_become(o, f, table, had, e))
			return -1;
	}
	return 0;
}

static int opened_add(struct nft *n, const struct map *by_uplink, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct nft_pairs elements;

	if (nft_list(n, &a, map_names[OPENED], &elements, e))
		return -1;
	for (const struct nft_pair *p = elements.v; p < elements.v + elements.n; p++) {
		struct port_owner *owner = map_get(by_uplink, str_make(p->key.b, p->key.n));

		if (owner)
			owner->opened += p->packets;
	}
	return 0;
}

int overlay_port_blocks_count(struct overlay *o, const struct port_owners *all, struct err *e)
{
	auto_map by_uplink = owners_by_uplink(o, all);
	char table[OVERLAY_TABLE_MAX];

	if (nft_again(&o->nft, o->netns, e))
		return -1;
	for (size_t i = 0; i < all->n; i++)
		all->v[i]->opened = 0;
	for (size_t f = 0; f < family_count(o); f++) {
		nft_table_use(&o->nft, families[f].nft, table_name(o, table));
		if (opened_add(&o->nft, &by_uplink, e))
			return -1;
	}
	return 0;
}

/* --- the census --- */

/* Without gaps: its bytes are a key. */
struct destination {
	uint16_t block, port;
	uint8_t udp, only_open;
	struct ip server;
} __attribute__((packed));

struct census {
	const struct overlay *o;
	struct map owners; /* by uplink */
	struct map counts; /* by struct destination */
	struct block {
		const struct port_owner *owner;
		uint16_t first, ports;
	} at[PORT_UNITS];
	struct port_census *out;
};

static uint16_t count(struct census *c, struct destination to)
{
	size_t n = map_count(&c->counts, KEY(to)) + 1;

	map_count_set(&c->counts, KEY(to), n);
	return (uint16_t)MIN(n, UINT16_MAX);
}

/* Returns whether the entry is to be deleted. Before Linux 6.5, a closed connection holds its port
 * for two minutes even if no other is free, and later it is still the last to be tried. */
static bool count_own(struct census *c, const struct block *b, const struct conntrack_flow *f)
{
	struct destination to = { b->first, f->answerer_port, f->udp, false, f->answerer };
	struct port_load *load = &c->out->load[b->first / PORT_UNIT];
	uint16_t all = count(c, to), open;

	load->all = MAX(load->all, all);
	if (f->closed)
		return all > b->ports / 4;
	to.only_open = true;
	open = count(c, to);
	load->open = MAX(load->open, open);
	return false;
}

static bool visit(void *census, const struct conntrack_flow *f)
{
	struct census *c = census;
	struct cidr uplinks = uplinks_of(c->o, f->src.family == 6);
	struct nft_tuple source = rules_address(f->src);
	const struct block *b;

	if (!cidr_has(uplinks, f->src) || f->nat_port < PORT_BLOCKS_FIRST ||
	    f->nat_port >= PORT_BLOCKS_END)
		return false;
	b = &c->at[f->nat_port / PORT_UNIT];
	if (b->owner && b->owner == map_get(&c->owners, str_make(source.b, source.n)))
		return count_own(c, b, f);
	if (cidr_has(uplinks, f->nat_ip)) /* it does not leave the node */
		return false;
	if (b->owner)
		return true;
	c->out->has_strays = true;
	if (f->tcp ? !f->closed : f->assured)
		c->out->busy[f->nat_port / PORT_UNIT] = true;
	return false;
}

int overlay_port_blocks_census(const struct overlay *o, const struct port_owners *all,
                               struct port_census *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct census *c = arena_new(&a, struct census);
	int rc;

	*out = (struct port_census){ 0 };
	c->o = o;
	c->owners = owners_by_uplink(o, all);
	c->out = out;
	for (size_t i = 0; i < all->n; i++)
		for (int size = 0; size < PORT_BLOCK_SIZES; size++) {
			struct block b = { all->v[i], all->v[i]->first[size],
				           (uint16_t)PORT_BLOCK_PORTS(size) };

			for (int port = 0; b.first && port < b.ports; port += PORT_UNIT)
				c->at[(b.first + port) / PORT_UNIT] = b;
		}
	rc = conntrack_forget(-1, visit, c, e);
	map_release(&c->owners);
	map_release(&c->counts);
	return rc < 0 ? -1 : 0;
}
