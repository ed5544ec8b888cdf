/* Sets of addresses or ports as closed ranges of 128-bit big-endian numbers. Shorter values are
 * aligned to the right. */
#ifndef BASE_RANGES_H
#define BASE_RANGES_H

#include "base/arena.h"
#include "base/ip.h"

#define RANGE_BYTES 16

struct wide_range {
	uint8_t first[RANGE_BYTES], last[RANGE_BYTES];
};
DEFINE_LIST(range_set, struct wide_range);

struct wide_range range_of_cidr(struct cidr c);
struct wide_range range_of_ip(struct ip ip);
struct wide_range range_of_ports(uint16_t first, uint16_t last);

/* Adds one to a big-endian number. False: it wrapped around. */
bool range_increment(uint8_t *number, size_t bytes);

void range_set_add(struct arena *a, struct range_set *s, struct wide_range r);
void range_set_merge(struct range_set *s); /* sorts, and joins what overlaps or touches */

static inline struct str range_set_bytes(struct range_set s)
{
	return str_make(s.v, s.n * sizeof *s.v);
}

#endif
