#include "guest/text.h"

#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

int guest_strip_head(struct guest_text *answer)
{
	static const char length_header[] = "\r\nContent-Length:";
	char *end = answer->p ? strstr(answer->p, "\r\n\r\n") : NULL;
	const char *length;
	int status;

	if (!end)
		return 0;
	*end = 0;
	status = (int)strtol(answer->p + strcspn(answer->p, " "), NULL, 10);
	length = strcasestr(answer->p, length_header);
	answer->n -= (size_t)(end + 4 - answer->p);
	if (length && strtoul(length + strlen(length_header), NULL, 10) != answer->n)
		return 0;
	memmove(answer->p, end + 4, answer->n + 1);
	return status;
}

void guest_normalize(struct guest_text *script)
{
	const char *newline = strchr(script->p, '\n');
	bool crlf = newline && newline > script->p && newline[-1] == '\r';
	size_t n = 0;

	for (size_t i = strncmp(script->p, "\xef\xbb\xbf", 3) ? 0 : 3; i < script->n; i++)
		if (!crlf || script->p[i] != '\r' || script->p[i + 1] != '\n')
			script->p[n++] = script->p[i];
	script->p[n] = 0;
	script->n = n;
}

static size_t line_length(struct guest_text text, size_t at)
{
	const char *newline = memchr(text.p + at, '\n', text.n - at);

	return (newline ? (size_t)(newline - text.p) : text.n) - at;
}

/* An editor may have changed the end of the line. */
static bool is_mark(const char *line, const char *mark)
{
	return strncmp(line, mark, strlen(mark) - 1) == 0;
}

static size_t find_mark(struct guest_text text, size_t at, const char *mark)
{
	while (at < text.n && !is_mark(text.p + at, mark))
		at += line_length(text, at) + 1;
	return at < text.n ? at : text.n;
}

/* Without marks: keys copied from another instance have them, and would outlive their removal. */
static void put_lines(FILE *out, struct guest_text text, size_t at, size_t end)
{
	for (; at < end; at += line_length(text, at) + 1) {
		if (is_mark(text.p + at, GUEST_KEYS_BEGIN) || is_mark(text.p + at, GUEST_KEYS_END))
			continue;
		fwrite(text.p + at, 1, line_length(text, at), out);
		fputc('\n', out);
	}
}

void guest_merge_keys(FILE *out, struct guest_text old, struct guest_text keys)
{
	size_t begin = find_mark(old, 0, GUEST_KEYS_BEGIN);
	size_t end = find_mark(old, begin, GUEST_KEYS_END);

	put_lines(out, old, 0, begin);
	fputs(GUEST_KEYS_BEGIN, out);
	put_lines(out, keys, 0, keys.n);
	fputs(GUEST_KEYS_END, out);
	put_lines(out, old, end < old.n ? end : begin, old.n);
}
