/* Static NAT for TCP ports, as the first part of a namespace's tc ingress program.
 *
 * A mapping joins an outer address and port on the uplink to an inner one behind another link.
 * Its packets, and the ICMP errors about them, are rewritten and redirected without conntrack,
 * filters, routing or the bridge. The program reads no TCP flag and keeps nothing of a connection,
 * so it cannot disagree with either end about one.
 *
 * All other packets take the ordinary way, also fragments, IP options, a TTL of 1 and what exceeds
 * an MTU. Those can belong to a mapping, so the ordinary way must translate them alike, down to
 * the MACs: a flow cache beyond the uplink knows a connection by all its headers. */
#ifndef OS_NET_STATIC_NAT_H
#define OS_NET_STATIC_NAT_H

#include "base/err.h"
#include "base/ip.h"

/* A namespace. No mapping serves a peer that is in `subnet` or is link-local. */
struct static_nat_zone {
	int map;
	uint32_t id; /* unique among those that share the map */
	int uplink;
	struct cidr subnet;
	bool inner_queue; /* packets for the inner links must pass their queues */
};

struct static_nat {
	struct ip outer, inner;
	uint16_t outer_port, inner_port;
	uint16_t first_peer_port; /* peers with a lower one take the ordinary way */
	uint16_t outer_mtu, inner_mtu;
	int link;                  /* a veth; only frames from it and `mac` are translated */
	struct mac mac, gateway;   /* of the inner address, and of this namespace on that link */
	struct mac uplink, router; /* of the uplink's two ends */
};

/* Returns the map that has this number, or else a new one, whose number it stores. A map lives as
 * long as a program uses it. */
int static_nat_open(uint32_t *id, struct err *e);

/* Adding replaces, and has no effect if it fails. Absent is success. */
int static_nat_add(const struct static_nat_zone *z, const struct static_nat *m, struct err *e);
void static_nat_remove(const struct static_nat_zone *z, const struct static_nat *m);

/* Makes another peer exempt from all mappings, or no longer. */
int static_nat_exempt(const struct static_nat_zone *z, struct ip peer, bool on, struct err *e);

/* Shows each mapping, with enough of it for static_nat_remove(), and each exempt peer as the
 * `inner` of one without a link. Those for which `keeps` returns false are removed. */
typedef bool static_nat_fn(void *ctx, uint32_t zone, const struct static_nat *m);
void static_nat_each(int map, int uplink, static_nat_fn *keeps, void *ctx);

/* For os/net/flow_cache.c: appends the code, which falls through for all other packets. */
struct bpf_program;
void static_nat_emit(struct bpf_program *p, const struct static_nat_zone *z);

#endif
