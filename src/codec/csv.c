#include "codec/csv.h"

static bool contains_any(struct str text, const char *set)
{
	for (; *set; set++)
		if (str_find(text, *set) >= 0)
			return true;
	return false;
}

static void append_cell(struct buf *b, struct str text)
{
	const char *quote = contains_any(text, ",;\"\t\r\n") ? "\"" : "";

	buf_puts(b, quote);
	if (contains_any(str_head(str_trim(text), 1), "=+-@\r\n"))
		buf_char(b, '\'');
	for (size_t i = 0; i < text.n; i++) {
		if (text.p[i] == '"')
			buf_char(b, '"');
		buf_char(b, text.p[i]);
	}
	buf_puts(b, quote);
}

void csv_row(struct buf *b, const struct str *cells, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		append_cell(b, cells[i]);
		buf_char(b, i + 1 < n ? ',' : '\n');
	}
}
