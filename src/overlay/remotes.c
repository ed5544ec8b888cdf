/* Where a network's containers on other nodes are: forwarding entries, neighbours and sets. They
 * are given as a whole list or, at a cost that does not grow with the list, as the containers that
 * have changed. */
#include "base/map_values.h"
#include "overlay/relay.h"
#include "overlay/state.h"

#include <errno.h>

#define BYTES_OF(x) str_make(&(x), sizeof(x))
#define SEEN_PARTS  1 /* in place of a digest, after a change that was not the whole list */
/* So many entries may be checked against the kernel's without a change to pay for it. */
#define CHECK_FREE 256

/* The MAC of the entries that say which nodes get broadcast and multicast. */
static const struct mac flood_mac;

/* Each struct overlay_remote by all of it, and by a part. Of two with one part, the later. */
struct wanted {
	struct map entries, macs, ips, nodes;
};

/* With a `node` of family 0 it is the bridge's entry. Absent is success. */
static void mac_forget(struct netlink *nl, struct mac mac, struct ip node)
{
	if (node.family)
		fdb_del_remote(nl, OVERLAY_VXLAN_INDEX, mac, node);
	else
		fdb_del_port(nl, OVERLAY_VXLAN_INDEX, mac);
	netlink_tolerate(nl, ENOENT);
}

/* After an entry has gone. VXLAN sends what is for an unknown MAC to every node, and cached
 * connections do not pass the bridge, which would drop it. */
static int flows_forget(struct overlay *o, struct err *e)
{
	return flow_cache_flush(&o->cache, e);
}

static void ip_forget(struct netlink *nl, struct ip ip)
{
	neigh_del(nl, OVERLAY_BRIDGE_INDEX, ip);
	netlink_tolerate(nl, ENOENT);
}

/* Entries that the kernel has and nobody wants. Of two with one MAC the later is known: the other
 * goes and comes back. */
static int entries_sweep(struct netlink *nl, const struct net *net, const struct wanted *w,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct neigh_infos neigh;
	struct fdb_infos fdb;

	if (fdb_list(nl, &a, &fdb, e) || neigh_list(nl, &a, &neigh, e))
		return -1;
	for (const struct fdb_info *f = fdb.v; f < fdb.v + fdb.n; f++) {
		const struct overlay_remote *r = map_get(&w->macs, BYTES_OF(f->mac));

		if (f->index != OVERLAY_VXLAN_INDEX ||
		    (r && (!f->node.family || ip_eq(r->node, f->node))) ||
		    mac_eq(f->mac, mac_of_ip(net->uplink_net))) /* the device's own */
			continue;
		if (mac_eq(f->mac, relay_next_hop) ||
		    (mac_eq(f->mac, flood_mac) && map_get(&w->nodes, BYTES_OF(f->node))))
			continue;
		mac_forget(nl, f->mac, f->node);
	}
	for (const struct neigh_info *it = neigh.v; it < neigh.v + neigh.n; it++)
		if (it->index == OVERLAY_BRIDGE_INDEX && it->permanent &&
		    !map_get(&w->ips, BYTES_OF(it->ip)) && !mac_eq(it->mac, relay_next_hop))
			ip_forget(nl, it->ip);
	return 0;
}

/* Those of the last time that are not wanted any more. What another has in common with one becomes
 * that other's. */
static void entries_drop(struct netlink *nl, const struct net *net, const struct wanted *w)
{
	for (struct map_entry it = { 0 }; map_next_entry(&net->remotes.entries, &it);) {
		const struct overlay_remote *r = (const void *)it.key.p, *same_mac, *same_ip;

		if (map_get(&w->entries, it.key))
			continue;
		if (!map_get(&w->nodes, BYTES_OF(r->node)))
			mac_forget(nl, flood_mac, r->node);
		same_mac = map_get(&w->macs, BYTES_OF(r->mac));
		same_ip = map_get(&w->ips, BYTES_OF(r->ip));
		if (same_mac) {
			fdb_set_remote(nl, OVERLAY_VXLAN_INDEX, r->mac, same_mac->node);
		} else {
			mac_forget(nl, r->mac, r->node);
			mac_forget(nl, r->mac, (struct ip){ 0 });
		}
		if (same_ip)
			neigh_set(nl, OVERLAY_BRIDGE_INDEX, r->ip, same_ip->mac);
		else
			ip_forget(nl, r->ip);
	}
}

static void entry_set(struct netlink *nl, const struct overlay_remote *r)
{
	fdb_set_port(nl, OVERLAY_VXLAN_INDEX, r->mac);
	fdb_set_remote(nl, OVERLAY_VXLAN_INDEX, r->mac, r->node);
	neigh_set(nl, OVERLAY_BRIDGE_INDEX, r->ip, r->mac);
}

static int entries_change(struct net *net, const struct overlay_remote *v, size_t n,
                          const struct wanted *w, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;

	if (netlink_open(&nl, net->netns, e) ||
	    (!net->remotes.entries.n && entries_sweep(&nl, net, w, e)))
		return -1;
	entries_drop(&nl, net, w);
	for (size_t i = 0; i < n; i++)
		if (!map_get(&net->remotes.entries, BYTES_OF(v[i])))
			entry_set(&nl, &v[i]);
	for (size_t i = 0; i < n; i++)
		if (map_get(&w->nodes, BYTES_OF(v[i].node)) == &v[i])
			fdb_add_flood(&nl, OVERLAY_VXLAN_INDEX, v[i].node);
	return netlink_commit(&nl, e);
}

static int remote_entries(struct net *net, const struct overlay_remote *v, size_t n, bool known,
                          struct err *e)
{
	struct wanted w = { 0 };
	int rc;

	for (size_t i = 0; i < n; i++) {
		map_put(&w.entries, BYTES_OF(v[i]), net);
		map_put(&w.macs, BYTES_OF(v[i].mac), (void *)&v[i]);
		map_put(&w.ips, BYTES_OF(v[i].ip), (void *)&v[i]);
		map_put(&w.nodes, BYTES_OF(v[i].node), (void *)&v[i]);
	}
	if (!known || net->remotes.unchecked)
		map_release(&net->remotes.entries);
	rc = entries_change(net, v, n, &w, e);
	remote_index_release(&net->remotes);
	map_release(&w.entries);
	for (size_t i = 0; i < n; i++)
		remote_index_add(&net->remotes, &v[i]);
	map_release(&w.macs);
	map_release(&w.ips);
	map_release(&w.nodes);
	return rc;
}

static void relays_become(struct net *net, const struct overlay_remote *v, size_t n, bool known)
{
	struct nft_elems want = { 0 };

	for (size_t i = 0; i < n; i++) {
		struct nft_tuple key = { 0 };

		nft_add_mac(&key, v[i].mac);
		if (v[i].relay)
			nft_elems_add(&want, &key, NULL);
	}
	nft_table_use(&net->nft, NFT_BRIDGE, OVERLAY_NET_TABLE);
	nft_set_become(&net->nft, RELAY_NODES, &net->relays, known, &want);
}

static int remote_addresses(struct net *net, const struct overlay_remote *v, size_t n, bool known,
                            struct err *e)
{
	if (nft_again(&net->nft, net->netns, e))
		return -1;
	for (size_t f = 0; f < (net->v6 ? 2 : 1); f++) {
		struct nft_elems want = { 0 };

		for (size_t i = 0; i < n; i++) {
			struct nft_tuple key = rules_address(v[i].ip);

			if (v[i].ip.family == families[f].ip)
				nft_elems_add(&want, &key, NULL);
		}
		nft_table_use(&net->nft, families[f].nft, OVERLAY_NET_TABLE);
		nft_set_become(&net->nft, RULES_REMOTE, &net->remote[f], known, &want);
	}
	relays_become(net, v, n, known);
	return nft_commit(&net->nft, e);
}

static uint64_t digest_remotes(const struct overlay_remote *v, size_t n)
{
	uint64_t h = DIGEST_START;

	for (size_t i = 0; i < n; i++) {
		h = overlay_digest(h, &v[i].ip, sizeof v[i].ip);
		h = overlay_digest(h, &v[i].mac, sizeof v[i].mac);
		h = overlay_digest(h, &v[i].node, sizeof v[i].node);
		h = overlay_digest(h, &v[i].relay, sizeof v[i].relay);
		h = overlay_digest(h, &v[i].owner, sizeof v[i].owner);
	}
	return h;
}

int overlay_remotes_set(struct overlay *o, struct str network, const struct overlay_remote *v,
                        size_t n, struct err *e)
{
	struct net *net = net_get(o, network);
	uint64_t h = digest_remotes(v, n);
	bool known;

	if (!net || !net->ensured)
		return err_set(e, ENOENT, "network %.*s is not on this node",
		               STR_ARG(str_head(network, 12)));
	if (!o->vtep.family || !net->want.vni)
		return n ? err_set(e, EINVAL, "network %s does not reach other nodes", net->id) : 0;
	if (h == net->remotes_seen)
		return 0;
	known = net->remotes_seen;
	net->remotes_seen = 0;
	if (remote_addresses(net, v, n, known, e) || remote_entries(net, v, n, known, e) ||
	    flows_forget(o, e))
		return err_wrap(e, "other nodes of network %.12s", net->id);
	net->remotes_seen = h;
	return net->published.udp_seen == DIGEST_START
	               ? 0
	               : ports_apply(o, e); /* flows to a container that has moved */
}

bool overlay_remotes_lost(const struct overlay *o)
{
	for (size_t i = 0; o->vtep.family && i < o->nnet; i++)
		if (o->net[i].ensured && o->net[i].want.vni && !o->net[i].remotes_seen)
			return true;
	return false;
}

/* --- some containers --- */

static int change_addresses(struct net *net, const struct remote_diff *d, struct err *e)
{
	if (nft_again(&net->nft, net->netns, e))
		return -1;
	for (size_t i = 0; i < d->gone.n + d->came.n; i++) {
		bool came = i >= d->gone.n;
		struct ip ip = came ? d->came.v[i - d->gone.n].ip : d->gone.v[i].ip;
		struct nft_tuple key = rules_address(ip);
		size_t f = ip.family == 6;

		if (f && !net->v6)
			continue;
		nft_table_use(&net->nft, families[f].nft, OVERLAY_NET_TABLE);
		nft_set_change(&net->nft, RULES_REMOTE, &net->remote[f], &key, came);
	}
	return nft_commit(&net->nft, e);
}

static int change_entries(struct net *net, const struct remote_diff *d, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;

	if (netlink_open(&nl, net->netns, e))
		return -1;
	for (const struct overlay_remote *r = d->gone.v; r < d->gone.v + d->gone.n; r++) {
		if (!map_count(&net->remotes.nodes, BYTES_OF(r->node)))
			mac_forget(&nl, flood_mac, r->node);
		mac_forget(&nl, r->mac, r->node);
		mac_forget(&nl, r->mac, (struct ip){ 0 });
		ip_forget(&nl, r->ip);
	}
	for (const struct overlay_remote *r = d->came.v; r < d->came.v + d->came.n; r++) {
		entry_set(&nl, r);
		fdb_add_flood(&nl, OVERLAY_VXLAN_INDEX, r->node);
	}
	return netlink_commit(&nl, e);
}

int overlay_remotes_change(struct overlay *o, struct str network, const struct overlay_remote *v,
                           size_t n, struct err *e)
{
	struct net *net = net_get(o, network);
	auto_arena a = ARENA_INIT;
	struct remote_diff d;

	if (!net || !net->ensured || !net->remotes_seen || net->remotes.ambiguous)
		return 1;
	if (!remote_index_change(&net->remotes, &a, v, n, &d)) {
		net->remotes_seen = 0;
		return 1;
	}
	if (!d.gone.n && !d.came.n)
		return 0;
	net->remotes_seen = 0;
	if (change_addresses(net, &d, e) || change_entries(net, &d, e) ||
	    (d.gone.n && flows_forget(o, e)))
		return err_wrap(e, "other nodes of network %.12s", net->id);
	net->remotes_seen = SEEN_PARTS;
	if (net->remotes.unchecked && net->remotes.changes + CHECK_FREE >= net->remotes.entries.n)
		return 1;
	return net->published.udp_seen == DIGEST_START ? 0 : ports_apply(o, e);
}
