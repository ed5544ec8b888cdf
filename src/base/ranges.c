#include "base/ranges.h"

#include <stdlib.h>

struct wide_range range_of_cidr(struct cidr c)
{
	size_t bytes = c.ip.family == 6 ? 16 : 4;
	struct cidr network = cidr_network(c);
	struct wide_range r = { 0 };

	memcpy(r.first + RANGE_BYTES - bytes, network.ip.b, bytes);
	memcpy(r.last, r.first, RANGE_BYTES);
	for (size_t bit = 0; bit + c.bits < 8 * bytes; bit++)
		r.last[RANGE_BYTES - 1 - bit / 8] |= (uint8_t)(1 << bit % 8);
	return r;
}

struct wide_range range_of_ip(struct ip ip)
{
	return range_of_cidr((struct cidr){ ip, ip.family == 6 ? 128 : 32 });
}

struct wide_range range_of_ports(uint16_t first, uint16_t last)
{
	return (struct wide_range){
		.first = { [RANGE_BYTES - 2] = (uint8_t)(first >> 8), (uint8_t)first },
		.last = { [RANGE_BYTES - 2] = (uint8_t)(last >> 8), (uint8_t)last },
	};
}

bool range_increment(uint8_t *number, size_t bytes)
{
	while (bytes-- > 0)
		if (++number[bytes])
			return true;
	return false;
}

void range_set_add(struct arena *a, struct range_set *s, struct wide_range r)
{
	ARENA_APPEND(a, s, r);
}

static int number_cmp(const void *x, const void *y)
{
	return memcmp(x, y, RANGE_BYTES);
}

static bool gap_between(struct wide_range lower, const struct wide_range *upper)
{
	return range_increment(lower.last, RANGE_BYTES) && number_cmp(lower.last, upper->first) < 0;
}

void range_set_merge(struct range_set *s)
{
	size_t last = 0;

	if (s->n < 2)
		return;
	qsort(s->v, s->n, sizeof *s->v, number_cmp);
	for (size_t i = 1; i < s->n; i++) {
		if (gap_between(s->v[last], &s->v[i]))
			s->v[++last] = s->v[i];
		else if (number_cmp(s->v[i].last, s->v[last].last) > 0)
			memcpy(s->v[last].last, s->v[i].last, RANGE_BYTES);
	}
	s->n = last + 1;
}
