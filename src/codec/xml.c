#include "codec/xml.h"

#include "base/scan.h"

#include <ctype.h>

static bool tag_is(struct str tag, const char *name)
{
	size_t n = strlen(name);

	return str_starts(tag, str_of(name)) &&
	       (tag.n == n || str_find(STR(" \t\r\n/"), tag.p[n]) >= 0);
}

int xml_next(struct str *rest, const char *name, struct str *content)
{
	const char *start = NULL;
	struct str text, tag;

	while (str_cut(*rest, '<', &text, rest)) {
		if (!str_cut(*rest, '>', &tag, rest) || !tag.n || tag.p[0] == '!')
			return -1;
		if (tag_is(tag, name)) {
			if (start)
				return -1;
			start = tag.p + tag.n + 1;
			*content = str_make(start, 0);
			if (str_ends(tag, STR("/")))
				return 1;
		} else if (start && tag.p[0] == '/' && tag_is(str_drop(tag, 1), name)) {
			content->n = (size_t)(tag.p - 1 - start);
			return 1;
		}
	}
	return start ? -1 : 0;
}

int xml_child(struct str *rest, struct str *name, struct str *content)
{
	auto_arena a = ARENA_INIT;
	ptrdiff_t at = str_find(*rest, '<');
	struct str tag = str_drop(*rest, (size_t)(at + 1));

	if (at < 0)
		return 0;
	*name = str_head(tag, str_cspan(tag, " \t\r\n/>"));
	return str_is_name(*name, 1, 64) && xml_next(rest, arena_cstr(&a, *name), content) > 0 ? 1
	                                                                                       : -1;
}

/* The code point of "amp", "#38" or "#x26"; 0 if invalid. */
static uint32_t entity_value(struct str name)
{
	static const char *const named[] = { "&amp", "<lt", ">gt", "\"quot", "'apos" };
	bool hex = str_starts(name, STR("#x"));
	struct str digits = str_head(STR("0123456789abcdef"), hex ? 16 : 10);
	uint32_t value = 0;

	for (size_t i = 0; i < sizeof(named) / sizeof(named[0]); i++)
		if (str_is(name, named[i] + 1))
			return (uint32_t)named[i][0];
	if (!str_starts(name, STR("#")))
		return 0;
	for (size_t i = hex ? 2 : 1; i < name.n; i++) {
		ptrdiff_t digit = str_find(digits, (char)tolower((unsigned char)name.p[i]));

		value = value * (uint32_t)digits.n + (uint32_t)digit;
		if (digit < 0 || value > 0x10ffff)
			return 0;
	}
	return value;
}

struct str xml_text(struct arena *a, struct str within, const char *name)
{
	struct str content;

	return xml_next(&within, name, &content) > 0 ? xml_decode(a, content) : STR_NONE;
}

struct str xml_decode(struct arena *a, struct str content)
{
	auto_buf b = BUF_INIT(content.n);
	struct str rest = content, plain, entity;

	if (str_find(rest, '<') >= 0 || str_has_nul(rest))
		return STR_NONE;
	while (str_cut(rest, '&', &plain, &rest)) {
		if (!str_cut(rest, ';', &entity, &rest) || !entity_value(entity))
			return STR_NONE;
		buf_str(&b, plain);
		buf_utf8(&b, entity_value(entity));
	}
	buf_str(&b, plain);
	return str_is_utf8(buf_as_str(&b)) ? arena_str(a, buf_as_str(&b)) : STR_NONE;
}

void xml_put(struct buf *b, const char *name, struct str text)
{
	buf_printf(b, "<%s>", name);
	for (size_t i = 0; i < text.n; i++) {
		char c = text.p[i];

		if ((unsigned char)c < ' ' || c == '<' || c == '>' || c == '&')
			buf_printf(b, "&#%d;", c);
		else
			buf_char(b, c);
	}
	buf_printf(b, "</%s>", name);
}

void xml_put_number(struct buf *b, const char *name, int64_t n)
{
	buf_printf(b, "<%s>%lld</%s>", name, (long long)n, name);
}
