/* A set that rules fill with the flows that they see, so that no process reads packets. Used like
 * nft.h. */
#ifndef OS_NET_NFT_FLOWS_H
#define OS_NET_NFT_FLOWS_H

#include "os/net/nft.h"

struct nft_flow {
	uint32_t tag; /* of the rule */
	uint8_t protocol;
	struct ip from, to;
	uint16_t port; /* the destination's; ICMP: type << 8 | code; else 0 */
	uint64_t packets;
	uint64_t left_ms; /* until it is forgotten */
};

DEFINE_LIST(nft_flows, struct nft_flow);

/* A flow stays for `timeout_ms` after its last packet. A full set takes no new one. */
void nft_flow_set(struct nft *n, const char *name, uint32_t size, uint64_t timeout_ms);
void nft_flow_add(struct nft *n, const char *set, const struct nft_flow *flow);

/* In a rule, after nft_l4proto(). Nothing may follow: the rule ends here if the set is full. */
void nft_flow_record(struct nft *n, const char *set, uint32_t tag, uint8_t protocol);

/* Appends those of the table in use. Nothing may be queued. A missing set is empty. */
int nft_flows_list(struct nft *n, struct arena *a, const char *set, struct nft_flows *out,
                   struct err *e);

#endif
