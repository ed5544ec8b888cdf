/* What of nf_tables spreads connections over several addresses. Used like nft.h. */
#ifndef OS_NET_NFT_BALANCE_H
#define OS_NET_NFT_BALANCE_H

#include "os/net/nft.h"

void nft_add_number(struct nft_tuple *t, uint32_t number); /* NFT_KEY_NUMBER */

/* Draws one of `count` numbers from `first` on, and redirects by a map from (IP, NUMBER) to IP or,
 * with `by_port`, from (PROTO, IP, PORT, NUMBER) to (IP, PORT). Not in the map: go on. */
void nft_dnat_drawn(struct nft *n, const char *map, bool by_port, uint32_t first, uint32_t count);

void nft_addresses_in(struct nft *n, const char *set); /* source and destination: (IP, IP) */

#endif
