#include "docker/log_search.h"

#include "codec/letter_case.h"

#define OVERLAP (4 * LOG_SEARCH_TEXT_MAX) /* a letter may have more bytes in its other case */

void log_search_reset(struct log_search *s)
{
	buf_release(&s->held);
	buf_release(&s->text);
	*s = (struct log_search){ 0 };
}

static void hold(struct log_search *s, struct str piece, struct str output)
{
	if (!s->held.n)
		s->held = s->text = BUF_INIT(SIZE_MAX);
	if (s->held.n > LOG_SEARCH_HELD_MAX)
		buf_consume(&s->held, s->last);
	if (s->text.n > OVERLAP)
		buf_consume(&s->text, s->text.n - OVERLAP);
	s->last = s->held.n;
	buf_str(&s->held, output);
	buf_str(&s->text, piece);
}

void log_search_filter(struct log_search *s, struct str match, struct str piece, struct buf *out,
                       size_t from)
{
	bool ends = str_ends(piece, STR("\n"));

	if (!match.n)
		return;
	if (!piece.n || (ends && !s->held.n)) { /* a short line is not copied */
		if (!text_contains_nocase(piece, match))
			out->n = from;
		return;
	}
	if (!s->matched) {
		hold(s, piece, str_drop(buf_as_str(out), from));
		out->n = from;
		s->matched = text_contains_nocase(buf_as_str(&s->text), match);
		if (s->matched)
			buf_str(out, buf_as_str(&s->held));
	}
	if (ends)
		log_search_reset(s);
}
