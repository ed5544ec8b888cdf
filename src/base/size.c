#include "base/size.h"

#include <errno.h>

int size_parse(struct str s, int64_t *bytes, struct err *e)
{
	static const struct { char c; int shift; } units[] = { { 'k', 10 }, { 'm', 20 }, { 'g', 30 }, { 't', 40 } };
	struct str digits = s;
	int shift = 0;

	if (digits.n && (digits.p[digits.n - 1] | 32) == 'b')
		digits.n--;
	for (size_t i = 0; digits.n && i < sizeof(units) / sizeof(units[0]); i++)
		if ((digits.p[digits.n - 1] | 32) == units[i].c) {
			shift = units[i].shift;
			digits.n--;
			break;
		}
	if (!str_to_i64(digits, bytes) || *bytes < 0 || *bytes > INT64_MAX >> shift)
		return err_set(e, EINVAL, "invalid size: '%.*s'", STR_ARG(str_head(s, 40)));
	*bytes <<= shift;
	return 0;
}
