#include "overlay/fast_path.h"

#include "base/fd.h"
#include "base/log.h"
#include "os/machine.h"
#include "os/net/netns.h"
#include "os/path.h"
#include "os/tunable.h"
#include "overlay/lan.h"
#include "overlay/state.h"
#include "overlay/transit.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#define MAPS_FILE       ".flows" /* in <run dir>/netns: struct flow_cache_ids */
#define TCP             "netfilter/nf_conntrack_tcp_"
#define QUOTED(number)  #number
#define TEXT(number)    QUOTED(number)
#define CROWDED_PERCENT 25

/* Before this release a veth does not count packets that skip its queue, and the bill would miss
 * them. An uplink's counters are on no bill. */
#define COUNTS_DIRECT_PACKETS (6 << 16 | 7)

/* The node has a zone for each direction, so that nothing is cached between two LAN links. */
enum { FROM_LAN = 1, FROM_UPLINK };

/* From a sample, conntrack cannot follow a connection's window. It may also take an idle
 * connection for a stalled one and forget it early. A longer timeout prevents that, but also keeps
 * connections that did stall. So in a network, which is one account's, it holds only while the
 * table has room. The node's table is everybody's, and flows.c makes room there. */
static const struct relaxed {
	const char *path, *value, *when_crowded;
} relaxed[] = {
	{ TCP "be_liberal", "1", "1" },
	{ TCP "ignore_invalid_rst", "1", "1" },
	{ TCP "timeout_unacknowledged", TEXT(FLOW_IDLE_SECONDS), TEXT(FLOW_STALLED_SECONDS) },
	{ TCP "timeout_max_retrans", TEXT(FLOW_IDLE_SECONDS), TEXT(FLOW_STALLED_SECONDS) },
	{ 0 },
};

static int relax_conntrack(int netns, bool of_network, struct err *e)
{
	int back = netns_enter(netns, e), rc = 0;
	bool crowded;

	if (back < 0)
		return -1;
	crowded = of_network && machine_flows_above(CROWDED_PERCENT);
	for (const struct relaxed *r = relaxed; rc == 0 && r->path; r++)
		rc = netns_sysctl(r->path, crowded ? r->when_crowded : r->value, false, e);
	netns_leave(back);
	return rc;
}

/* --- the maps --- */

/* Without a network the file may be of an earlier boot, and its numbers those of another's maps. */
void fast_path_take_over(struct overlay *o)
{
	struct flow_cache_ids *ids = &o->cache.ids;
	auto_arena a = ARENA_INIT;
	struct str found;

	if (o->nnet && path_read(&a, o->dir, MAPS_FILE, sizeof *ids, &found, NULL) == 0 &&
	    found.n == sizeof *ids)
		memcpy(ids, found.p, sizeof *ids);
}

static int maps_open(struct overlay *o, struct err *e)
{
	const struct flow_cache_ids *ids = &o->cache.ids;

	if (o->cache.open)
		return 0;
	if (flow_cache_open(&o->cache, e))
		return -1;
	return path_write(o->dir, MAPS_FILE, str_make(ids, sizeof *ids), 0600, false, e);
}

/* --- the node's namespace --- */

static int open_sysctls(struct err *e)
{
	int fd = open("/proc/sys/net", O_PATH | O_DIRECTORY | O_CLOEXEC);

	return fd < 0 ? err_sys(e, "open /proc/sys/net") : fd;
}

/* The settings are the operator's, so the first change goes through the journal. */
static int relax_node_conntrack(struct overlay *o, struct err *e)
{
	auto_fd sysctls = open_sysctls(e);
	auto_arena a = ARENA_INIT;
	struct str journal = tunable_read(&a, o->dir, TUNABLE_JOURNAL);

	if (sysctls < 0)
		return -1;
	for (const struct relaxed *r = relaxed; r->path; r++) {
		struct tunable_change c = { r->path, r->value, r->value,
			                    tunable_read(&a, sysctls, r->path).p };

		if (str_find_str(journal, str_of(r->path)) < 0 &&
		    tunable_set(&(struct tunables){ sysctls, o->dir }, &c, e))
			return -1;
	}
	return relax_conntrack(o->netns, false, e);
}

/* Not a bridge: with br_netfilter its packets have been through conntrack before tc sees them. A
 * veth without an address belongs to another container engine. */
static bool is_lan(const struct overlay *o, const struct link_info *l,
                   const struct addr_infos *addrs)
{
	struct str kind = str_of(l->kind);

	if (!l->ethernet || !l->up || l->master || l->mtu < o->mtu)
		return false;
	return !kind.n || str_is(kind, "bond") || str_is(kind, "vlan") ||
	       (str_is(kind, "veth") && link_has_ipv4(addrs, l->index));
}

/* A link that refuses the programs, for the operator's ingress qdisc, goes without. */
static int set_lan_links(struct overlay *o, bool on, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct link_infos links;
	struct addr_infos addrs;

	if (netlink_open(&nl, o->netns, e) || link_list(&nl, &a, &links, e) ||
	    addr_list(&nl, &a, &addrs, e))
		return -1;
	for (const struct link_info *l = links.v; l < links.v + links.n; l++)
		if (!plan_is_uplink(l->name) && (!on || !is_lan(o, l, &addrs) ||
		                                 tc_programs_set(&nl, l->index, o->on_lan, NULL)))
			tc_programs_delete(&nl, l->index);
	return 0;
}

static int load(const struct flow_cache *cache, struct flow_ingress in, struct flow_egress out,
                struct tc_programs *p, struct err *e)
{
	auto_fd ingress = flow_cache_ingress(cache, in, e);
	int egress = ingress < 0 ? -1 : flow_cache_egress(cache, out, e);

	if (egress < 0)
		return -1;
	*p = (struct tc_programs){ fd_take(&ingress), egress };
	return 0;
}

static void unload(struct tc_programs *p)
{
	if (p->ingress) {
		close(p->ingress);
		close(p->egress);
	}
	*p = (struct tc_programs){ 0 };
}

static int install_node(struct overlay *o, struct err *e)
{
	struct flow_egress to_uplink = { .zone = FROM_LAN,
		                         .other_zone = FROM_UPLINK,
		                         .direct = FLOW_ALL_LINKS };

	if (relax_node_conntrack(o, e) ||
	    load(&o->cache, (struct flow_ingress){ .zone = FROM_LAN, .mtu = o->mtu },
	         (struct flow_egress){ .zone = FROM_UPLINK }, &o->on_lan, e) ||
	    load(&o->cache, (struct flow_ingress){ .zone = FROM_UPLINK, .mtu = o->mtu }, to_uplink,
	         &o->on_uplink, e)) {
		unload(&o->on_lan);
		return -1;
	}
	return set_lan_links(o, true, e);
}

static int install_uplink(struct overlay *o, const struct net *n, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	char name[16];
	int index;

	if ((!o->on_lan.ingress && install_node(o, e)) || netlink_open(&nl, o->netns, e))
		return -1;
	index = link_index(&nl, plan_uplink_name(o->instance, (uint32_t)n->slot, name));
	if (!index)
		return err_set(e, ENODEV, "the uplink %s is gone", name);
	return tc_programs_set(&nl, index, o->on_uplink, e);
}

/* Turned off, it leaves conntrack relaxed: connections that were cached could not go on. */
void fast_path_repair(struct overlay *o)
{
	if (!o->cache_node)
		set_lan_links(o, false, NULL);
	else if (o->on_lan.ingress)
		set_lan_links(o, relax_conntrack(o->netns, false, NULL) == 0, NULL);
}

int fast_path_remove(struct overlay *o, struct err *e)
{
	auto_fd sysctls = open_sysctls(e);

	unload(&o->on_lan);
	unload(&o->on_uplink);
	flow_cache_close(&o->cache);
	if (sysctls < 0 || set_lan_links(o, false, e))
		return -1;
	if (unlinkat(o->dir, MAPS_FILE, 0) && errno != ENOENT)
		return err_sys(e, "remove netns/" MAPS_FILE);
	return tunables_restore(&(struct tunables){ sysctls, o->dir }, e);
}

void fast_path_close(struct overlay *o)
{
	unload(&o->on_lan);
	unload(&o->on_uplink);
	flow_cache_close(&o->cache);
}

/* --- a network --- */

static uint32_t zone_of(struct str network)
{
	return (uint32_t)overlay_digest(DIGEST_START, network.p, network.n);
}

uint16_t fast_path_sender(struct str network, struct mac source)
{
	return flow_sender(zone_of(network), source);
}

bool fast_path_counts_direct_packets(void)
{
	return machine_kernel() >= COUNTS_DIRECT_PACKETS;
}

/* VXLAN is no veth, so it has an egress program that never skips its queue. */
static int install_vxlan(const struct flow_cache *cache, struct netlink *nl, uint32_t zone,
                         int ingress, struct err *e)
{
	struct flow_egress out = { .zone = zone, .bridged = true };
	auto_fd egress = flow_cache_egress(cache, out, e);

	if (egress < 0)
		return -1;
	return tc_programs_set(nl, OVERLAY_VXLAN_INDEX, (struct tc_programs){ ingress, egress }, e);
}

static int install_network(struct overlay *o, const struct net *n, struct err *e)
{
	struct flow_cache *cache = &o->cache;
	struct static_nat_zone nat;
	struct flow_ingress in = { .zone = zone_of(n->want.id), .label = true, .nat = &nat };
	struct flow_egress out = { .zone = in.zone, .bridged = true, .direct = FLOW_ALL_LINKS };
	__attribute__((cleanup(unload))) struct tc_programs p = { 0 };
	auto_netlink nl = NETLINK_INIT;

	if (!fast_path_counts_direct_packets())
		out.direct = OVERLAY_UPLINK_INDEX;
	if (maps_open(o, e) || transit_zone(o, n, &nat, e) || load(cache, in, out, &p, e) ||
	    relax_conntrack(n->netns, true, e) || netlink_open(&nl, n->netns, e))
		return -1;
	tc_hooks_add(&nl, OVERLAY_UPLINK_INDEX);
	tc_hook_set(&nl, TC_INGRESS, p.ingress);
	tc_hook_set(&nl, TC_EGRESS, p.egress);
	if (netlink_commit(&nl, e))
		return -1;
	return n->want.vni && o->vtep.family ? install_vxlan(cache, &nl, in.zone, p.ingress, e) : 0;
}

void fast_path_ensure(struct overlay *o, struct net *n)
{
	struct err e;

	if (n->fast) {
		relax_conntrack(n->netns, true, &e);
		return;
	}
	n->fast = install_network(o, n, &e) == 0;
	if ((n->fast && (!o->cache_node || install_uplink(o, n, &e) == 0)) || o->cache_failed)
		return;
	o->cache_failed = true;
	if (n->fast)
		log_failed("the flow cache does not cover the node's links", &e);
	else
		log_failed("networks run without the flow cache and without shares", &e);
}

void fast_path_add_port(struct netlink *nl, int index)
{
	tc_hooks_add(nl, index);
	netlink_commit(nl, NULL);
}
