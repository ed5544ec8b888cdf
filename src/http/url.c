/* http and https URLs (RFC 3986), as far as a registry or a CloudAPI address needs; see client.h. */
#include "http/client.h"

#include <errno.h>

static bool all_printable(struct str s)
{
	size_t i;

	for (i = 0; i < s.n; i++)
		if (s.p[i] <= ' ' || s.p[i] >= 0x7f)
			return false;
	return true;
}

/* A name or an address: what may go into a Host header and to the resolver. */
static bool is_host(struct str s, bool brackets)
{
	size_t i;

	for (i = 0; i < s.n; i++) {
		char c = s.p[i];
		bool fine = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '.' ||
			    (brackets ? c == ':' : c == '-' || c == '_');

		if (!fine)
			return false;
	}
	return s.n > 0 && s.n < 256;
}

/* "host", "host:1", "[::1]:1" */
static bool split_authority(struct str authority, struct str *host, int *port)
{
	struct str rest = STR_NONE, tail;
	bool brackets = str_starts(authority, STR("["));
	bool has_port;
	int64_t n;

	if (brackets) {
		if (!str_cut(str_drop(authority, 1), ']', host, &rest))
			return false;
		has_port = str_starts(rest, STR(":"));
		tail = str_drop(rest, 1);
		if (rest.n && !has_port)
			return false;
	} else {
		has_port = str_cut(authority, ':', host, &tail);
	}
	if (!is_host(*host, brackets))
		return false;
	if (!has_port)
		return true;
	if (!str_to_i64(tail, &n) || n < 1 || n > 65535)
		return false;
	*port = (int)n;
	return true;
}

static int check_text(struct str text, struct err *e)
{
	if (text.n > HTTP_TARGET_MAX || !all_printable(text))
		return err_set(e, EINVAL, "the URL is too long or has characters that must be escaped");
	return 0;
}

int url_parse(struct arena *a, struct str text, struct url *out, struct err *e)
{
	struct str rest, authority, before;
	size_t i;

	*out = (struct url){ 0 };
	text = str_trim(text);
	if (check_text(text, e))
		return -1;
	if (str_eq_nocase(str_head(text, 8), STR("https://"))) {
		out->scheme = STR("https");
		out->port = 443;
	} else if (str_eq_nocase(str_head(text, 7), STR("http://"))) {
		out->scheme = STR("http");
		out->port = 80;
	} else {
		return err_set(e, EINVAL, "\"%.*s\" is not an http or https URL", STR_ARG(str_head(text, 100)));
	}
	rest = str_drop(text, out->scheme.n + 3);
	str_cut(rest, '#', &before, &out->fragment);
	for (i = 0; i < before.n && before.p[i] != '/' && before.p[i] != '?'; i++)
		;
	authority = str_head(before, i);
	if (str_find(authority, '@') >= 0)
		return err_set(e, EINVAL, "a URL with a user name or password in it is not accepted");
	if (!split_authority(authority, &out->host, &out->port))
		return err_set(e, EINVAL, "the URL's host \"%.*s\" is malformed", STR_ARG(str_head(authority, 100)));
	out->path = str_drop(before, i);
	if (!str_starts(out->path, STR("/")))
		out->path = arena_printf(a, "/%.*s", STR_ARG(out->path));
	return 0;
}

/* RFC 3986 section 5.2.4, for a target that starts with "/". The query stays as it is. */
static struct str remove_dot_segments(struct arena *a, struct str target)
{
	struct str path, query, rest, segment;
	char *out = arena_alloc(a, target.n + 1);
	size_t n = 0;

	str_cut(target, '?', &path, &query);
	rest = str_drop(path, 1);
	while (str_next(&rest, '/', &segment)) {
		bool is_dots = str_is(segment, ".") || str_is(segment, "..");

		if (str_is(segment, ".."))
			while (n && out[--n] != '/')
				;
		if (!is_dots || !rest.p)
			out[n++] = '/';
		if (!is_dots) {
			memcpy(out + n, segment.p, segment.n);
			n += segment.n;
		}
	}
	memcpy(out + n, target.p + path.n, target.n - path.n);
	return str_make(out, n + target.n - path.n);
}

int url_resolve(struct arena *a, struct url *u, struct str reference, struct err *e)
{
	struct str base, query;

	if (check_text(reference, e))
		return -1;
	reference = arena_str(a, reference);
	if (reference.p[strcspn(reference.p, ":/?#")] == ':')
		return url_parse(a, reference, u, e);
	if (str_starts(reference, STR("//")))
		return url_parse(a, arena_printf(a, "%.*s:%.*s", STR_ARG(u->scheme), STR_ARG(reference)), u, e);
	str_cut(reference, '#', &reference, &u->fragment);
	if (!reference.n)
		return 0;
	str_cut(u->path, '?', &base, &query);
	if (reference.p[0] != '?')
		base.n = reference.p[0] == '/' ? 0 : (size_t)(str_rfind(base, '/') + 1);
	u->path = remove_dot_segments(a, arena_printf(a, "%.*s%.*s", STR_ARG(base), STR_ARG(reference)));
	return 0;
}

bool url_same_origin(const struct url *x, const struct url *y)
{
	return str_eq(x->scheme, y->scheme) && str_eq_nocase(x->host, y->host) && x->port == y->port;
}

struct str url_authority(struct arena *a, struct str host, int port, int default_port)
{
	if (str_find(host, ':') >= 0)
		host = arena_printf(a, "[%.*s]", STR_ARG(host));
	return port == default_port ? host : arena_printf(a, "%.*s:%d", STR_ARG(host), port);
}
