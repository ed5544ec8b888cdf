#include "codec/letter_case.h"

#include "base/scan.h"

#include <ctype.h>
#include <wctype.h>

#define NO_CHARACTER 0x110000 /* plus a byte that begins none */

/* Takes one character from a text that is not empty. The way through upper case joins the letters
 * that have two lower forms, such as the Greek sigma. musl's tables need no locale. */
static uint32_t folded_next(struct str *text)
{
	uint8_t first = (uint8_t)text->p[0];
	size_t length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;

	if (first >= 0x80 && str_is_utf8(str_head(*text, length)))
		return towlower(towupper(utf8_next(text)));
	*text = str_drop(*text, 1);
	return first < 0x80 ? (uint32_t)tolower(first) : NO_CHARACTER + (uint32_t)first;
}

static bool starts_with(struct str text, struct str part)
{
	while (part.n)
		if (!text.n || folded_next(&text) != folded_next(&part))
			return false;
	return true;
}

bool text_contains_nocase(struct str text, struct str part)
{
	uint32_t first;

	if (!part.n)
		return true;
	first = folded_next(&part);
	while (text.n)
		if (folded_next(&text) == first && starts_with(text, part))
			return true;
	return false;
}
