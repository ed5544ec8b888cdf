#include "object/path.h"

#include "base/clock.h"

#include <errno.h>

const char *const object_tops[OBJECT_TOPS] = { "jobs", "public", "reports", "stor", "uploads" };

bool object_is_top(struct str name)
{
	for (size_t i = 0; i < OBJECT_TOPS; i++)
		if (str_is(name, object_tops[i]))
			return true;
	return false;
}

static int name_check(struct str name, struct err *e)
{
	if (name.n > OBJECT_NAME_MAX)
		return err_set(e, ENAMETOOLONG, "a name has %zu bytes; the limit is %d", name.n,
		               OBJECT_NAME_MAX);
	if (str_is(name, ".") || str_is(name, ".."))
		return err_set(e, EINVAL, "a path cannot contain . or ..");
	return 0;
}

int object_path_parse(struct arena *a, struct str text, struct object_path *out, struct err *e)
{
	struct str name;
	char *clean;

	*out = (struct object_path){ 0 };
	if (text.n > OBJECT_PATH_MAX)
		return err_set(e, ENAMETOOLONG, "the path has %zu bytes; the limit is %d", text.n,
		               OBJECT_PATH_MAX);
	if (!str_starts(text, STR("/")) || str_has_nul(text) || !str_is_utf8(text))
		return err_set(e, EINVAL, "a path is UTF-8 and begins with /LOGIN");
	out->text.p = clean = arena_alloc(a, text.n + 1);
	while (str_next(&text, '/', &name)) {
		if (!name.n)
			continue;
		if (name_check(name, e))
			return -1;
		clean[out->text.n++] = '/';
		name.p = memcpy(clean + out->text.n, name.p, name.n);
		out->text.n += name.n;
		if (out->login.n)
			strs_add(a, &out->names, name);
		else
			out->login = name;
	}
	return out->login.n ? 0 : err_set(e, EINVAL, "a path begins with /LOGIN");
}

bool object_path_in(const struct object_path *p, const char *top)
{
	return p->names.n && str_is(p->names.v[0], top);
}

struct str object_path_head(const struct object_path *p, size_t depth)
{
	struct str last = depth ? p->names.v[depth - 1] : p->login;

	return str_head(p->text, (size_t)(last.p - p->text.p) + last.n);
}

struct str upload_path(struct arena *a, struct str login, struct str id)
{
	return arena_printf(a, "/%.*s/uploads/%.*s/%.*s", STR_ARG(login), STR_ARG(str_head(id, 1)),
	                    STR_ARG(id));
}

struct object_name upload_target(const struct object *upload)
{
	return (struct object_name){ .path = upload->upload.target, .flat = upload->upload.flat };
}

bool etag_matches(struct str list, struct str etag)
{
	struct str one;

	while (str_next(&list, ',', &one)) {
		one = str_trim(one);
		if (str_is(one, "*"))
			return true;
		if (str_starts(one, STR("W/")))
			one = str_drop(one, 2);
		if (one.n >= 2 && one.p[0] == '"' && one.p[one.n - 1] == '"')
			one = str_make(one.p + 1, one.n - 2);
		if (str_eq(one, etag))
			return true;
	}
	return false;
}

int object_conditions_check(const struct object_conditions *c, const struct object *current,
                            struct err *e)
{
	/* Manta's clients say "it must not exist" with an empty etag. */
	if (c->match.n &&
	    !(current ? etag_matches(c->match, current->id) : str_is(c->match, "\"\"")))
		return err_set(e, ESTALE, "if-match does not match the current etag");
	if (!current)
		return 0;
	if (c->none_match.n && etag_matches(c->none_match, current->id))
		return err_set(e, ESTALE, "if-none-match matches the current etag");
	if (!c->match.n && c->unmodified_since.ns &&
	    current->mtime.ns / NS_PER_SECOND > c->unmodified_since.ns / NS_PER_SECOND)
		return err_set(e, ESTALE, "it was modified after if-unmodified-since");
	return 0;
}

size_t object_meta_bytes(const struct object_meta *m)
{
	size_t bytes = m->type.n;

	for (size_t i = 0; i < m->headers.n; i++)
		bytes += m->headers.v[i].key.n + m->headers.v[i].val.n;
	for (size_t i = 0; i < m->roles.n; i++)
		bytes += m->roles.v[i].n + 1;
	return bytes;
}

static bool is_line(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if ((unsigned char)s.p[i] < ' ' || s.p[i] == 0x7f)
			return false;
	return true;
}

/* RFC 9110 section 5.6.2 */
static bool is_token(struct str s)
{
	for (size_t i = 0; i < s.n; i++)
		if (!str_name_char(s.p[i], false) && str_find(STR("!#$%&'*+^`|~"), s.p[i]) < 0)
			return false;
	return s.n;
}

int object_meta_check(const struct object_meta *m, struct err *e)
{
	bool valid = is_line(m->type);

	if (object_meta_bytes(m) > OBJECT_HEADERS_MAX)
		return err_set(e, EINVAL, "the metadata has %zu bytes; the limit is %d",
		               object_meta_bytes(m), OBJECT_HEADERS_MAX);
	for (size_t i = 0; i < m->headers.n; i++)
		valid &= is_token(m->headers.v[i].key) && is_line(m->headers.v[i].val);
	return valid ? 0
	             : err_set(e, EINVAL, "the metadata has a character that no header can have");
}

int object_range_parse(struct str header, int64_t size, int64_t *offset, int64_t *length)
{
	uint64_t first = 0, last = UINT64_MAX, total = (uint64_t)size;
	struct str from, to;

	*offset = 0;
	*length = size;
	if (!str_eq_nocase(str_head(header, 6), STR("bytes=")) ||
	    !str_cut(str_trim(str_drop(header, 6)), '-', &from, &to) || !(from.n || to.n) ||
	    (from.n && !str_to_u64(from, &first)) || (to.n && !str_to_u64(to, &last)) ||
	    last < first)
		return 0;
	if (!from.n) {
		first = last < total ? total - last : 0;
		last = UINT64_MAX;
	}
	if (first >= total)
		return -1;
	*offset = (int64_t)first;
	*length = (int64_t)((last < total ? last + 1 : total) - first);
	return 1;
}
