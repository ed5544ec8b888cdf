/* A cache of what a network namespace does to TCP packets, as two tc programs on its links.
 *
 * The cache decides nothing. When a packet misses, the ingress program notes its headers and lets
 * it take the ordinary way through bridge, filters, NAT and routing. If it comes out of a link, the
 * egress program stores the old and the new headers. For one second, packets that enter by the same
 * link with the same MACs, addresses and ports get the new headers and go straight to that link.
 * At least a connection's first 64 packets each way take the ordinary way, as do SYN, FIN, RST,
 * IPv6, fragments and IP options. Where the link is a veth, packets may also skip its queue.
 *
 * Conntrack so sees only a sample of each connection, and the namespace must be set up for that.
 * A redirect cannot leave the namespace by any other way than its links. */
#ifndef OS_NET_FLOW_CACHE_H
#define OS_NET_FLOW_CACHE_H

#include "base/err.h"
#include "base/ip.h"

/* The maps, which all namespaces share. All zeros: none yet. */
struct flow_cache {
	bool open;
	int flows, pending, generation, slots;
	uint16_t flushes;
	struct flow_cache_ids {
		uint32_t flows, generation;
	} ids;
};

/* Idempotent. It takes over the maps in `ids` if they still exist, and stores those that it uses.
 * Conntrack believes a cached connection's RST only while the cache knows that connection. */
int flow_cache_open(struct flow_cache *c, struct err *e);
void flow_cache_close(struct flow_cache *c); /* attached programs go on working */

/* The next packet of every connection takes the ordinary way. */
int flow_cache_flush(struct flow_cache *c, struct err *e);

/* An egress program learns only from the ingress programs of its zone, in the same namespace. */
struct flow_ingress {
	uint32_t zone;
	bool label; /* with flow_sender(zone, ...) */
	int mtu; /* larger packets take the ordinary way; 0: the links that they go to check it */
	const struct static_nat_zone *nat; /* which comes first; NULL: none */
};

#define FLOW_ALL_LINKS (-1)
struct flow_egress {
	uint32_t zone;
	uint32_t other_zone; /* that it learns from as well; 0: none */
	bool bridged;        /* the links of the ingress program may be ports of a bridge */
	int direct;          /* the index of a veth whose queue packets may skip; 0: none */
};

/* Both return the descriptor of a program. */
int flow_cache_ingress(const struct flow_cache *c, struct flow_ingress in, struct err *e);
int flow_cache_egress(const struct flow_cache *c, struct flow_egress out, struct err *e);

/* An ingress program can give every frame this number as its tc_index, which unlike a mark
 * survives the way through other namespaces and VXLAN. Two senders rarely have the same. */
#define FLOW_SENDER_FIRST 16
uint16_t flow_sender(uint32_t network, struct mac source);

#endif
