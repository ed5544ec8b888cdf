#include "codec/csv.h"

#include "base/scan.h"

static void append_cell(struct buf *b, struct str text)
{
	const char *quote = str_cspan(text, ",;\"\t\r\n") < text.n ? "\"" : "";

	buf_puts(b, quote);
	if (str_span(str_trim(text), "=+-@\r\n"))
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
