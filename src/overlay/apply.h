/* Brings this node's networks to what they should be. One network namespace for each network, kept by name below
 * <run dir>/netns/: a bridge with the gateway's address, each container's port locked to its MAC and IP, and a veth pair
 * (the uplink) to the node's namespace. Outside of those namespaces everything of ours is one nf_tables table and the
 * uplinks' ends. Two networks may have the same subnet.
 *
 * Used by node/node.c (single-threaded, root, in the node's network namespace). overlay_attach may be called in a forked
 * child: it uses nothing but paths and the arguments. Everything is level-triggered and found again after a restart
 * by looking. Calls take microseconds to a few milliseconds; none waits for anything but the kernel. */
#ifndef OVERLAY_APPLY_H
#define OVERLAY_APPLY_H

#include "model/node/listeners.h"
#include "overlay/plan.h"

struct overlay;

struct overlay_config {
	const char *run_dir;                          /* absolute, exists */
	const char *instance;                         /* "" unless several nodes share a network namespace */
	struct cidr uplinks;                          /* pool of link addresses; family 0: OVERLAY_UPLINKS */
	struct ip   vtep;                             /* this node's address for VXLAN; family 0: networks stay on the node */
	uint16_t    vxlan_port;                       /* 0: 4789 */
	int         mtu;                              /* of containers; 0: 1500, or with a vtep what its link leaves (plan_mtu) */
	const struct cidr *deny;                      /* where containers may not go through NAT (management network); copied */
	size_t      ndeny;
	struct bound store;                           /* this node's object store, which containers may reach */
	bool        cache_node;                       /* the flow cache also covers the node's namespace (fast_path.h) */
};

/* Finds what is there already, makes the node's table (without published ports until overlay_ports_set; those of before a
 * restart stay until then), sets net.ipv4.ip_forward. NULL with `e`. */
struct overlay *overlay_open(const struct overlay_config *c, struct err *e);
void overlay_close(struct overlay *o);                /* leaves everything running */
int  overlay_mtu(const struct overlay *o);            /* of containers, unless their network or the tunnel leaves less */

/* Make the network here, or correct it. Idempotent; about 2 ms when new, microseconds when known. */
int overlay_network_ensure(struct overlay *o, const struct overlay_network *n, struct err *e);
int overlay_network_remove(struct overlay *o, struct str id, struct err *e); /* absent is success */
bool overlay_network_has(struct overlay *o, struct str id);
struct ip overlay_uplink_address(struct overlay *o, struct str id); /* that the node sees its connections from; family 0: it is not here */
bool overlay_network_ensured(struct overlay *o, struct str id); /* by this process: one of before that nobody needs yet is only there */
struct strs overlay_network_list(struct overlay *o, struct arena *a);

struct overlay_endpoint {
	struct str  network;                          /* id; the network was ensured */
	struct cidr ip;                               /* with the subnet's prefix length */
	struct mac  mac;
	struct ip   gateway;
	struct cidr ip6;                              /* family 0: none */
	struct ip   gateway6;
	struct strs link_local;                       /* further addresses, as text; IPv6 ones only beside ip6 */
	struct ip   own[2];                           /* its own IPv4 and IPv6 address, the source on its way out; family 0: none */
	const char *ifname;                           /* "eth0" */
	bool        hairpin;                          /* what it sends may come back to it: a task, by its service's address */
	bool        default_route, default_route6;    /* the container's way out */
};

/* Wire a container's namespace: veth, address, route, lo up. Nothing to undo: when the container's namespace dies, the kernel
 * removes the pair. Safe in a forked child of the process that holds `o`. Under 1.5 ms. */
int overlay_attach(struct overlay *o, const struct overlay_endpoint *ep, int netns, struct err *e);
/* Queries to 127.0.0.11:53 go to the gateway of this attached endpoint. Replaces. */
int overlay_redirect_resolver(const struct overlay_endpoint *ep, int netns, struct err *e);
/* Only lo, for network mode none. */
int overlay_loopback(int netns, struct err *e);
/* Of a running container. Is there such a link with this MAC? 0 no, -1, or: */
enum { ATTACHED_UP = 1, ATTACHED_DOWN };
int overlay_attached(const char *ifname, struct mac mac, int netns, struct err *e);
/* `docker network disconnect`: deletes that one link (this waits 20 ms). Absent is success. */
int overlay_detach(const char *ifname, int netns, struct err *e);
/* The default route goes by this link now; replaces. */
int overlay_default_route(const char *ifname, struct ip gateway, struct ip own, int netns, struct err *e);

/* The whole list of published ports of this node, each time. Networks that are not here (yet) are skipped: call it again
 * after ensuring them. One transaction for each table that changes. Returns how many do not answer because their network has too many
 * (plan_ports). */
int overlay_ports_set(struct overlay *o, const struct overlay_port *v, size_t n, struct err *e);

/* A UDP flow goes where its first packet went for as long as its client keeps sending. So when the number of changes to UDP ports has grown beyond
 * `since`, the flows that the ports of now would lead elsewhere are to be forgotten; all others stay. That takes 10 ms to a second: for a forked
 * child, which needs no descriptor of its parent's. */
int64_t overlay_udp_changes(const struct overlay *o);
int     overlay_udp_forget(const struct overlay *o, int64_t since, struct err *e);

struct overlay_node_ip {
	struct ip ip;
	bool      peer;                               /* the one that its node has for its peers: these alone may send VXLAN */
	uint16_t  store_port;                         /* of the object store at this address; 0: none */
	bool      door, own;                          /* the door listens at it; it is no other node's, and listed only for that */
	uint32_t  group;                              /* of a peer that may send only into that group's networks; else 0 */
};

struct overlay_group_vni { uint32_t group, vni; };

/* All addresses of all other nodes. Containers find there what they find at this node's: published ports and the object store.
 * Nothing happens when it is the list of the last time; what fails, overlay_sync tries again. */
int overlay_nodes_set(struct overlay *o, const struct overlay_node_ip *v, size_t n, const struct overlay_group_vni *vnis, size_t nvnis, struct err *e);

/* The whole list of a network's containers on other nodes. Needs config.vtep and a vni. Nothing happens when it is the one of the last time. */
int overlay_remotes_set(struct overlay *o, struct str network, const struct overlay_remote *v, size_t n, struct err *e);
/* The same for some containers only, as remote_index_change() takes them. 1: it needs the whole list instead. */
int overlay_remotes_change(struct overlay *o, struct str network, const struct overlay_remote *v, size_t n, struct err *e);
/* Has a network lost what it was told? Then it wants to be told again. */
bool overlay_remotes_lost(const struct overlay *o);

/* Is something else bound to this port on the node? Binds and lets go. EADDRINUSE says so in Docker's words; all zeros: every
 * address of that family, family 0: every IPv4 address. EADDRNOTAVAIL: not an address of this node. */
int overlay_port_probe(uint8_t proto, struct ip host_ip, uint16_t port, struct err *e);

/* Sockets bound to the gateway's port 53 inside the network, for the dns role: UDP, and TCP listening. Non-blocking. */
int overlay_dns_sockets(struct overlay *o, struct str network, int *udp, int *tcp, struct err *e);

/* Forget what dead containers left in the networks' tables (set elements of ports that are gone), repair what others changed
 * (sysctls, a deleted table). For now and then, and after a restart. */
int overlay_sync(struct overlay *o, struct err *e);
/* The same in parts, for a loop that has other things to do: a network takes some milliseconds, and there may be a thousand. */
int overlay_sync_tables(struct overlay *o, struct err *e); /* the node's own, and its sysctls */
int overlay_sync_node(struct overlay *o, struct err *e);   /* also its links; touches the networks whose uplink is gone or down */
int overlay_sync_next(struct overlay *o, struct err *e);   /* one network, each in its turn. Returns how many there are */
int overlay_sync_touched(struct overlay *o, struct err *e); /* likewise, among those that have been touched */
bool overlay_uplinks_moved(struct overlay *o);             /* a repair has given one another address since the last call */
void overlay_network_touch(struct overlay *o, struct str id); /* a container has come or gone */

/* The node's table of connections is nearly full: forget those of the account that has most, unless that is next to nothing: then the node's
 * own programs fill it. `owners`: networks and their accounts. Takes seconds. Returns how many. */
int overlay_flows_drop(struct overlay *o, const struct pairs *owners, struct err *e);

/* Remove everything of this instance from the node: table, uplinks, namespaces. ip_forward stays as it is. */
int overlay_remove_all(struct overlay *o, struct err *e);

#endif
