#include "base/size.h"

#include <errno.h>

#define DIGITS_MAX 24                                 /* times 2^40 they fit 128 bits */

static bool drop_last(struct str *s, char letter)
{
	bool there = s->n && (s->p[s->n - 1] | 32) == letter;

	s->n -= there;
	return there;
}

/* Takes "k", "MB", "Gi", "TiB" or "b" off the end; returns its power of two. */
static int unit_take(struct str *s)
{
	struct str rest;

	drop_last(s, 'b');
	rest = *s;
	drop_last(&rest, 'i');
	for (int i = 0; i < 4; i++)
		if (drop_last(&rest, "kmgt"[i])) {
			*s = rest;
			return 10 * (i + 1);
		}
	return 0;
}

int size_parse(struct str s, int64_t *bytes, struct err *e)
{
	struct str number = str_trim(s);
	int shift = unit_take(&number);
	unsigned __int128 value = 0, divisor = 1;
	ptrdiff_t point;
	bool ok;

	number = str_trim(number);
	point = str_find(number, '.');
	ok = number.n > (point >= 0) && number.n <= DIGITS_MAX && (shift || point < 0);
	for (ptrdiff_t i = 0; ok && i < (ptrdiff_t)number.n; i++) {
		if (i == point)
			continue;
		ok = number.p[i] >= '0' && number.p[i] <= '9';
		value = value * 10 + (unsigned)(number.p[i] - '0');
		if (point >= 0 && i > point)
			divisor *= 10;
	}
	value = (value << shift) / divisor;
	if (!ok || value > INT64_MAX)
		return err_set(e, EINVAL, "invalid size: '%.*s'; write it as 512m, 1.5g or 2GiB", STR_ARG(str_head(s, 40)));
	*bytes = (int64_t)value;
	return 0;
}
