#include "base/chmod.h"

#include <sys/stat.h>

/* Consumes the next character if it is in `set`, and returns its index there; else -1. */
static ptrdiff_t take(struct str *text, const char *set)
{
	ptrdiff_t at = text->n ? str_find(str_of(set), text->p[0]) : -1;

	*text = str_drop(*text, at >= 0);
	return at;
}

static uint32_t take_permissions(struct str *text, uint32_t mode)
{
	const uint32_t search = S_ISDIR(mode) || mode & 0111 ? 0111 : 0;
	const uint32_t bits[] = { 0444, 0222, 0111, search, 06000, 01000 };
	ptrdiff_t at = take(text, "ogu");
	uint32_t all = 0;

	if (at >= 0)
		return (mode >> (3 * at) & 7) * 0111;
	while ((at = take(text, "rwxXst")) >= 0)
		all |= bits[at];
	return all;
}

static bool apply_clause(struct str *text, uint32_t *mode)
{
	enum { ADD, REMOVE, SET };
	static const uint32_t classes[] = { 04700, 02070, 01007, 07777 };
	uint32_t who = 0;
	bool any = false;
	ptrdiff_t at;

	while ((at = take(text, "ugoa")) >= 0)
		who |= classes[at];
	who = who ? who : 07777;
	for (; (at = take(text, "+-=")) >= 0; any = true) {
		uint32_t bits = take_permissions(text, *mode) & who;

		if (at == SET)
			*mode &= ~who;
		*mode = at == REMOVE ? *mode & ~bits : *mode | bits;
	}
	return any;
}

static bool apply_octal(struct str text, uint32_t *mode)
{
	uint32_t bits = 0;
	ptrdiff_t digit;

	while (bits <= 07777 && (digit = take(&text, "01234567")) >= 0)
		bits = bits * 8 + (uint32_t)digit;
	if (text.n || bits > 07777)
		return false;
	*mode = (*mode & ~07777u) | bits;
	return true;
}

bool chmod_apply(struct str text, uint32_t *mode)
{
	uint32_t result = *mode;

	if (!text.n || text.n > CHMOD_TEXT_MAX)
		return false;
	if (apply_octal(text, mode))
		return true;
	do {
		if (!apply_clause(&text, &result))
			return false;
	} while (take(&text, ",") >= 0);
	if (!text.n)
		*mode = result;
	return !text.n;
}
