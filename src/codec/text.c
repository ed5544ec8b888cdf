#include "codec/text.h"

#include "base/scan.h"

#include <errno.h>

#define BOM              "\xef\xbb\xbf"
#define NO_BREAK_SPACE   "\xc2\xa0"
#define ZERO_WIDTH_SPACE "\xe2\x80\x8b"
#define DOS_EOF          "\x1a"
#define COUNT(array)     (sizeof(array) / sizeof((array)[0]))

static char *utf8_put(char *to, uint32_t c)
{
	static const uint8_t lead[] = { 0, 0xc0, 0xe0, 0xf0 };
	int more = (c >= 0x80) + (c >= 0x800) + (c >= 0x10000);

	*to++ = (char)(lead[more] | c >> 6 * more);
	while (more--)
		*to++ = (char)(0x80 | (c >> 6 * more & 0x3f));
	return to;
}

/* Bytes of the character that `s` begins with; 0 when that is not UTF-8. */
static size_t utf8_length(struct str s)
{
	uint8_t c = (uint8_t)s.p[0];
	size_t n = 1u + (c >= 0xc0) + (c >= 0xe0) + (c >= 0xf0);

	return n <= s.n && str_is_utf8(str_head(s, n)) ? n : 0;
}

static uint32_t windows_1252(uint8_t c)
{
	static const uint16_t from_0x80[32] = {
		0x20ac, 0xfffd, 0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021,
		0x02c6, 0x2030, 0x0160, 0x2039, 0x0152, 0xfffd, 0x017d, 0xfffd,
		0xfffd, 0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
		0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0xfffd, 0x017e, 0x0178,
	};

	return c >= 0x80 && c < 0xa0 ? from_0x80[c - 0x80] : c;
}

static bool skip(struct str *s, struct str prefix)
{
	if (!str_starts(*s, prefix))
		return false;
	*s = str_drop(*s, prefix.n);
	return true;
}

static uint32_t utf16_next(struct str *s, bool big_endian)
{
	const uint8_t *p = (const uint8_t *)s->p;

	*s = str_drop(*s, 2);
	return (uint32_t)p[!big_endian] << 8 | p[big_endian];
}

static int from_utf16(struct arena *a, struct str s, bool big_endian, struct str *out,
                      struct err *e)
{
	char *start = arena_alloc(a, s.n / 2 * 3 + 1), *to = start;
	bool whole = s.n % 2 == 0;

	while (whole && s.n) {
		uint32_t c = utf16_next(&s, big_endian);

		if ((c & 0xf800) == 0xd800) {
			uint32_t low = s.n ? utf16_next(&s, big_endian) : 0;

			whole = c < 0xdc00 && (low & 0xfc00) == 0xdc00;
			c = 0x10000 + ((c & 0x3ff) << 10 | (low & 0x3ff));
		}
		to = utf8_put(to, c);
	}
	if (!whole)
		return err_set(e, EINVAL, "the file is damaged UTF-16; save it again as UTF-8");
	*out = str_make(start, (size_t)(to - start));
	return 0;
}

int text_transcode(struct arena *a, struct str file, struct str *out, struct err *e)
{
	if (file.n > TEXT_MAX)
		return err_set(e, EFBIG, "the file is longer than %d MiB", TEXT_MAX >> 20);
	if (str_starts(file, STR("\xff\xfe\0\0")) || str_starts(file, STR("\0\0\xfe\xff")))
		return err_set(e, EINVAL, "the file is UTF-32; save it as UTF-8");
	if (skip(&file, STR("\xff\xfe")))
		return from_utf16(a, file, false, out, e);
	if (skip(&file, STR("\xfe\xff")))
		return from_utf16(a, file, true, out, e);
	/* Without a mark: all our formats begin with ASCII, so every other byte is zero. */
	if (file.n >= 4 && !file.p[0] != !file.p[1] && !file.p[0] == !file.p[2] &&
	    !file.p[1] == !file.p[3])
		return from_utf16(a, file, !file.p[0], out, e);
	skip(&file, STR(BOM));
	*out = file;
	return 0;
}

int text_decode(struct arena *a, struct str file, struct str *out, struct err *e)
{
	const char *end = str_drop(file, file.n).p;
	struct str utf8;
	char *start, *to;

	if (text_transcode(a, file, &utf8, e))
		return -1;
	file = utf8;
	if (str_has_nul(file))
		return err_set(e, EINVAL, "the file is binary; save it as plain text");
	start = to = arena_alloc(a, file.n * 3 + 1);
	while (file.n) {
		size_t n = utf8_length(file);

		/* A mark in the middle comes from `cat` of two files. */
		if (skip(&file, STR(BOM)) || skip(&file, STR(ZERO_WIDTH_SPACE)) ||
		    skip(&file, STR(DOS_EOF)))
			continue;
		if (skip(&file, STR("\r\n")) || skip(&file, STR("\r"))) {
			*to++ = '\n';
		} else if (skip(&file, STR(NO_BREAK_SPACE)) || skip(&file, STR("\xa0"))) {
			*to++ = ' ';
		} else {
			to = n ? mempcpy(to, file.p, n)
			       : utf8_put(to, windows_1252((uint8_t)file.p[0]));
			file = str_drop(file, n ? n : 1);
		}
	}
	if (file.p != end) /* the copy made from UTF-16, which may be a private key */
		explicit_bzero((char *)utf8.p, utf8.n);
	*out = str_make(start, (size_t)(to - start));
	return 0;
}

/* Bytes of the white space character at one end of `s`: `at` is str_starts or str_ends. */
static size_t space_at(struct str s, bool (*at)(struct str, struct str))
{
	static const char *const spaces[] = { " ",  "\t",           "\r",
		                              "\n", NO_BREAK_SPACE, ZERO_WIDTH_SPACE,
		                              BOM };

	for (size_t i = 0; i < COUNT(spaces); i++)
		if (at(s, str_of(spaces[i])))
			return strlen(spaces[i]);
	return 0;
}

static struct str trim(struct str s)
{
	size_t n;

	while ((n = space_at(s, str_starts)))
		s = str_drop(s, n);
	while ((n = space_at(s, str_ends)))
		s.n -= n;
	return s;
}

struct str text_value(struct str typed)
{
	static const char *const quotes[][2] = {
		{ "\"", "\"" },         { "'", "'" },           { "`", "`" },
		{ "\u201c", "\u201d" }, { "\u2018", "\u2019" },
	};

	typed = trim(typed);
	for (size_t i = 0; i < COUNT(quotes); i++) {
		struct str inner = typed, closing = str_of(quotes[i][1]);

		if (skip(&inner, str_of(quotes[i][0])) && str_ends(inner, closing))
			return trim(str_head(inner, inner.n - closing.n));
	}
	return typed;
}

struct str text_unwrap(struct arena *a, struct str pasted)
{
	struct str rest = text_value(pasted), line;
	struct str out = { arena_alloc(a, rest.n + 1), 0 };

	while (str_next(&rest, '\n', &line)) {
		line = trim(line);
		bytes_copy((char *)out.p + out.n, line.p, line.n);
		out.n += line.n;
	}
	return out;
}

bool text_list_next(struct str *list, struct str *item)
{
	while (list->n) {
		size_t length = str_cspan(*list, ",\r\n");

		*item = trim(str_head(*list, length));
		*list = str_drop(*list, length + 1);
		if (item->n)
			return true;
	}
	return false;
}
