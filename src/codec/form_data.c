#include "codec/form_data.h"

#include <errno.h>

#define BUFFER_BYTES (64 << 10)
#define BOUNDARY_MAX 70

struct form_data {
	struct arena *a;
	struct source from;
	struct str delimiter; /* CR LF, two dashes and the boundary */
	struct str unread;    /* within `buffer` */
	size_t content;       /* so much of it is known to precede the delimiter */
	bool begun;
	char buffer[BUFFER_BYTES];
};

static int malformed(struct err *e)
{
	return err_set(e, EBADMSG, "the multipart/form-data is malformed or cut short");
}

/* Of `type; a=b; c="d"`. Browsers escape a quote as %22, and a backslash not at all. */
static struct str parameter(struct str header, const char *name)
{
	struct str key, value, skipped;

	while (str_cut(header, ';', &skipped, &header) && str_cut(header, '=', &key, &header)) {
		if (str_starts(header, STR("\"")))
			str_cut(str_drop(header, 1), '"', &value, &header);
		else
			str_cut(header, ';', &value, &skipped);
		if (str_eq_nocase(str_trim(key), str_of(name)))
			return value;
	}
	return STR_NONE;
}

bool form_data_is(struct str content_type)
{
	struct str type, parameters;

	str_cut(content_type, ';', &type, &parameters);
	return str_eq_nocase(str_trim(type), STR("multipart/form-data"));
}

struct form_data *form_data_open(struct arena *a, struct str content_type, struct source from,
                                 struct err *e)
{
	struct str boundary = str_trim(parameter(content_type, "boundary"));
	struct form_data *f;

	if (!boundary.n || boundary.n > BOUNDARY_MAX)
		return err_set_null(e, EBADMSG,
		                    "the Content-Type needs a boundary of 1 to %d bytes",
		                    BOUNDARY_MAX);
	f = arena_new(a, struct form_data);
	f->a = a;
	f->from = from;
	f->delimiter = arena_printf(a, "\r\n--%.*s", STR_ARG(boundary));
	f->unread = str_make(memcpy(f->buffer, "\r\n", 2), 2); /* the first one lacks that */
	return f;
}

static int fill(struct form_data *f, struct err *e)
{
	ssize_t got;

	f->unread.p = memmove(f->buffer, f->unread.p, f->unread.n);
	got = source_read(f->from, f->buffer + f->unread.n, BUFFER_BYTES - f->unread.n, e);
	if (got <= 0)
		return got ? -1 : malformed(e);
	f->unread.n += (size_t)got;
	return 0;
}

static ssize_t content_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct form_data *f = ctx;

	while (!f->content) {
		const char *end = memmem(f->unread.p, f->unread.n, f->delimiter.p, f->delimiter.n);

		if (end == f->unread.p)
			return 0;
		if (end)
			f->content = (size_t)(end - f->unread.p);
		else if (f->unread.n >= f->delimiter.n)
			f->content = f->unread.n - f->delimiter.n + 1;
		else if (fill(f, e))
			return -1;
	}
	n = n < f->content ? n : f->content;
	memcpy(to, f->unread.p, n);
	f->unread = str_drop(f->unread, n);
	f->content -= n;
	return (ssize_t)n;
}

struct source form_data_content(struct form_data *f)
{
	return (struct source){ content_read, f };
}

static int head_parse(struct form_data *f, struct str head, struct form_part *out, struct err *e)
{
	*out = (struct form_part){ 0 };
	for (struct str line, name, value; str_next(&head, '\n', &line);) {
		if (!str_cut(str_head(line, line.n - 1), ':', &name, &value) ||
		    !str_eq_nocase(name, STR("Content-Disposition")))
			continue;
		value = arena_str(f->a, value);
		*out = (struct form_part){ parameter(value, "name"), parameter(value, "filename") };
	}
	return out->name.n ? 1 : malformed(e);
}

int form_data_next(struct form_data *f, struct form_part *out, struct err *e)
{
	if (source_drain(form_data_content(f), f->begun ? 0 : FORM_HEAD_MAX, e) < 0)
		return e->code == EFBIG ? malformed(e) : -1;
	f->begun = true;
	for (;;) {
		struct str rest = str_drop(f->unread, f->delimiter.n);
		ptrdiff_t end = str_find_str(str_head(rest, FORM_HEAD_MAX), STR("\r\n\r\n"));

		if (str_starts(rest, STR("--")))
			return 0;
		if (end >= 0) {
			f->unread = str_drop(rest, (size_t)end + 4);
			return head_parse(f, str_head(rest, (size_t)end + 2), out, e);
		}
		if (rest.n >= FORM_HEAD_MAX)
			return malformed(e);
		if (fill(f, e))
			return -1;
	}
}
