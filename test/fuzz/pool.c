/* Any bytes as the JSON of an address pool, and as an ARP packet. */
#include "model/network/pool.h"
#include "codec/json.h"
#include "os/net/arp.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	auto_arena a = ARENA_INIT;
	struct cidr blocks[POOL_BLOCKS_MAX];
	struct pool pool = { 0 };
	struct pool_range r[2];
	struct err e;

	if (arp_decode(str_make(p, n)).epoch < 0)
		abort();
	if (json_decode(&a, str_make(p, n), pool_fields, &pool, &e) || pool_parse(&pool, r, &e))
		return 0;
	for (int f = 0; f < 2; f++)
		for (size_t k = pool_range_blocks(&r[f], blocks); k-- > 0;)
			if (!cidr_has(r[f].subnet, blocks[k].ip) ||
			    cidr_has(blocks[k], r[f].gateway))
				abort();
	return 0;
}
