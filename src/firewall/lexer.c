#include "firewall/lexer.h"

#include "base/scan.h"
#include "codec/hex.h"

#define DIGITS "0123456789"
#define LOWER  "abcdefghijklmnopqrstuvwxyz"
#define UPPER  "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* A backslash and ESCAPES[i] stand for ESCAPED[i]. */
#define ESCAPES STR("\"\\()bfnrt/")
#define ESCAPED STR("\"\\()\b\f\n\r\t/")

static bool is_space(uint32_t c)
{
	return c == ' ' || (c >= '\t' && c <= '\r') || c == 0xa0 || c == 0x1680 ||
	       (c >= 0x2000 && c <= 0x200a) || c == 0x2028 || c == 0x2029 || c == 0x202f ||
	       c == 0x205f || c == 0x3000 || c == 0xfeff;
}

static bool is_invisible(uint32_t c)
{
	return c < ' ' || (c >= 0x7f && c < 0xa0) || (c != ' ' && is_space(c)) || c == 0x180e ||
	       (c >= 0x200b && c <= 0x200d) || c == 0x2060;
}

/* Keywords are all upper or all lower case: "Type" is a word. */
static bool is_keyword(struct str word)
{
	struct str keywords =
		STR("from to ip subnet any all tag vm vms or and block allow port ports "
	            "tcp udp icmp icmp6 ah esp type code priority");

	if (str_span(word, LOWER DIGITS) < word.n && str_span(word, UPPER DIGITS) < word.n)
		return false;
	return str_lists_nocase(keywords, ' ', word);
}

static struct fw_token token_at(struct str s)
{
	struct str name = str_head(s, str_span(s, LOWER UPPER DIGITS "_"));
	struct str word = str_head(s, str_span(s, LOWER UPPER DIGITS "_-"));
	struct str v4 = str_head(s, str_span(s, DIGITS "."));
	struct str v6 = str_head(s, str_span(s, DIGITS "abcdef:"));

	if (!s.n)
		return (struct fw_token){ TOKEN_END, s };
	if (str_find(STR("-,=()"), s.p[0]) >= 0)
		return (struct fw_token){ TOKEN_KEYWORD, str_head(s, 1) };
	if (is_keyword(name))
		return (struct fw_token){ TOKEN_KEYWORD, name };
	if (str_find(v4, '.') > 0)
		return (struct fw_token){ TOKEN_ADDRESS, v4 };
	if (str_find(v6, ':') >= 0)
		return (struct fw_token){ TOKEN_ADDRESS, v6 };
	if (word.n)
		return (struct fw_token){ TOKEN_WORD, word };
	if (s.p[0] == '/')
		return (struct fw_token){ TOKEN_PREFIX,
			                  str_head(s, 1 + str_span(str_drop(s, 1), DIGITS)) };
	for (size_t i = 1; s.p[0] == '"' && i < s.n; i += s.p[i] == '\\' ? 2 : 1)
		if (s.p[i] == '"')
			return (struct fw_token){ TOKEN_QUOTED, str_head(s, i + 1) };
	return (struct fw_token){ TOKEN_INVALID, s };
}

struct fw_token fw_token_next(struct str *rest)
{
	struct fw_token t;

	for (struct str s = *rest; s.n && is_space(utf8_next(&s));)
		*rest = s;
	t = token_at(*rest);
	*rest = str_drop(*rest, t.text.n);
	return t;
}

static bool utf16_escape(struct str *s, uint32_t *unit)
{
	uint8_t b[2];

	if (!str_starts(*s, STR("\\u")) || !hex_read(b, 2, str_head(str_drop(*s, 2), 4)))
		return false;
	*unit = (uint32_t)b[0] << 8 | b[1];
	*s = str_drop(*s, 6);
	return true;
}

static bool unescape(struct str *s, uint32_t *c)
{
	ptrdiff_t simple = s->n > 1 ? str_find(ESCAPES, s->p[1]) : -1;
	uint32_t low;

	if (simple >= 0) {
		*c = (uint8_t)ESCAPED.p[simple];
		*s = str_drop(*s, 2);
		return true;
	}
	if (!utf16_escape(s, c))
		return false;
	if ((*c & 0xfc00) != 0xd800)
		return true;
	if (!utf16_escape(s, &low) || (low & 0xfc00) != 0xdc00)
		return false;
	*c = 0x10000 + ((*c & 0x3ff) << 10 | (low & 0x3ff));
	return true;
}

bool fw_unquote(struct arena *a, struct str quoted, struct str *out)
{
	auto_buf b = BUF_INIT(quoted.n);
	uint32_t c;

	for (struct str s = str_make(quoted.p + 1, quoted.n - 2); s.n; buf_utf8(&b, c)) {
		if (s.p[0] != '\\')
			c = utf8_next(&s);
		else if (!unescape(&s, &c))
			return false;
	}
	*out = arena_str(a, buf_as_str(&b));
	return str_is_utf8(*out);
}

void fw_quote(struct buf *b, struct str utf8)
{
	buf_char(b, '"');
	while (utf8.n) {
		ptrdiff_t simple = str_find(ESCAPED, utf8.p[0]);
		uint32_t c = utf8_next(&utf8);

		if (simple >= 0 && c != '/')
			buf_printf(b, "\\%c", ESCAPES.p[simple]);
		else if (is_invisible(c))
			buf_printf(b, "\\u%04X", c);
		else
			buf_utf8(b, c);
	}
	buf_char(b, '"');
}
