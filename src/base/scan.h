/* Small steps of the parsers that work on slices. Pure. */
#ifndef BASE_SCAN_H
#define BASE_SCAN_H

#include "base/str.h"

/* These two are strspn(3) and strcspn(3). A NUL is in no set. */
static inline size_t str_span(struct str s, const char *set)
{
	size_t n = 0;

	while (n < s.n && s.p[n] && strchr(set, s.p[n]))
		n++;
	return n;
}

static inline size_t str_cspan(struct str s, const char *set)
{
	size_t n = 0;

	while (n < s.n && !(s.p[n] && strchr(set, s.p[n])))
		n++;
	return n;
}

/* As str_lists(), but without regard to case. */
static inline bool str_lists_nocase(struct str list, char separator, struct str word)
{
	for (struct str one; str_next(&list, separator, &one);)
		if (str_eq_nocase(one, word))
			return true;
	return false;
}

/* The longest start of `s` that is valid UTF-8 and has at most `max` bytes. */
static inline struct str utf8_head(struct str s, size_t max)
{
	s = str_head(s, max);
	while (!str_is_utf8(s))
		s.n--;
	return s;
}

/* Removes one character from the front of a slice that is not empty. */
static inline uint32_t utf8_next(struct str *s)
{
	uint32_t c = (uint8_t)s->p[0];
	size_t n = c < 0xc0 ? 1 : c < 0xe0 ? 2 : c < 0xf0 ? 3 : 4;

	if (n > 1)
		c &= 0x7fu >> n;
	for (size_t i = 1; i < n && i < s->n; i++)
		c = c << 6 | ((uint8_t)s->p[i] & 0x3f);
	*s = str_drop(*s, n);
	return c;
}

#endif
