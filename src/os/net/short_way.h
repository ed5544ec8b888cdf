/* The short way: TCP connections over IPv4 that cross a network namespace without conntrack,
 * filters, NAT, routing and the bridge, from their SYN on. It is part of the flow cache's programs.
 *
 * A SYN that takes the ordinary way from a client's link to a server's shows a *way*: the two links
 * and what happens to the headers. For 0.1 s, further SYNs to that address and port follow it, if
 * the namespace's zone is open. Each gets a slot in a table of connections, and only packets that
 * match a slot in link, sender's MAC, addresses and ports pass. A SYN whose slot is taken goes the
 * ordinary way, so nothing is ever evicted. There are two kinds of connections.
 *
 * A *lasting* one comes in by a network's uplink, and may be translated. Its way serves all
 * clients, so the rules must mark the SYN with SHORT_WAY_FIXED. The slot stands in for conntrack's
 * entry until the connection ends: it outlives changes of the rules, and translates ICMP errors.
 * Any packet of its client may still take the ordinary way, where conntrack picks the connection
 * up.
 *
 * A *transient* one is not translated, and the ordinary way must pass its packets in both
 * directions whatever conntrack knows of them. It goes over to that way after a second, or when the
 * cache is flushed. Its way serves one client, once the server's answer has been seen to go back by
 * it. */
#ifndef OS_NET_SHORT_WAY_H
#define OS_NET_SHORT_WAY_H

#include "base/err.h"
#include "base/ip.h"
#include "base/map.h"

/* Marks, as a packet's priority. FIXED: every SYN to this address and port gets the same verdict
 * and goes to the same place. CLASH: a lasting connection has this client's address and port, so
 * the rules must give the SYN another port. */
#define SHORT_WAY_FIXED 0x74730010
#define SHORT_WAY_CLASH 0x74730020

/* The maps, which all namespaces share. All zeros: none yet. */
struct short_way {
	bool open;
	int connections, ways, rules;
};

/* Connections must outlive a process. The next one finds them by these numbers. */
struct short_way_ids {
	uint32_t connections, rules;
};

/* Takes over those of the earlier maps that still exist, and closes all their zones. */
int short_way_open(struct short_way *w, struct short_way_ids earlier, struct err *e);
struct short_way_ids short_way_ids(const struct short_way *w);
void short_way_close(struct short_way *w); /* attached programs go on working */

/* A zone's part of the map of rules. All zeros: the zone is closed. */
struct short_way_rules {
	bool open;
	struct map barred; /* clients that take the ordinary way; keys are IPv4 addresses */
};

/* Takes `want`. If that fails the zone is closed, unless closing it was what failed. Closing does
 * not end connections. */
int short_way_rules_become(const struct short_way *w, uint32_t zone, struct short_way_rules *has,
                           struct short_way_rules *want, struct err *e);
void short_way_rules_release(struct short_way_rules *r);

/* Who is behind the links of a program. BOTH: clients behind the uplink and the tunnel, and servers
 * behind all others. */
enum short_way_links { SHORT_WAY_CLIENTS, SHORT_WAY_SERVERS, SHORT_WAY_BOTH };

struct short_way_zone {
	const struct short_way *maps;
	uint32_t zone; /* the flow cache's, on the links of the clients */
	enum short_way_links links;
	bool direct; /* packets may skip the queue of a server's link, which is a veth */

	/* Of a network. The tunnel's clients must be in the subnet, and the uplink's outside. */
	int uplink, tunnel;
	struct cidr subnet;

	/* Of a node: clients that take the ordinary way. */
	const struct cidr *barred;
	size_t nbarred;
};

#endif
