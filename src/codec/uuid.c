#include "codec/uuid.h"

#include <ctype.h>

struct str uuid_of_id(struct arena *a, struct str hex)
{
	if (hex.n < 32)
		return STR_NONE;
	return arena_printf(a, "%.8s-%.4s-%.4s-%.4s-%.12s", hex.p, hex.p + 8, hex.p + 12,
	                    hex.p + 16, hex.p + 20);
}

struct str uuid_digits(struct arena *a, struct str uuid)
{
	char digits[32];
	size_t n = 0;

	if (uuid.n != 36)
		return STR_NONE;
	for (size_t i = 0; i < uuid.n; i++) {
		bool dash = i == 8 || i == 13 || i == 18 || i == 23;
		unsigned char c = (unsigned char)uuid.p[i];

		if (dash ? c != '-' : !isxdigit(c))
			return STR_NONE;
		if (!dash)
			digits[n++] = (char)tolower(c);
	}
	return arena_str(a, str_make(digits, n));
}
