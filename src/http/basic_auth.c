#include "http/basic_auth.h"

#include "codec/base64.h"
#include "http/parse.h"

#include <errno.h>

/* The offset of the authority's last '@', or -1. The authority begins at `start`. */
static ptrdiff_t login_end(struct str text, size_t start)
{
	ptrdiff_t end = -1;

	for (size_t i = start; i < text.n && str_find(STR("/?#"), text.p[i]) < 0; i++)
		if (text.p[i] == '@')
			end = (ptrdiff_t)i;
	return end;
}

int url_parse_with_login(struct arena *a, struct str text, struct url *out, struct str *header,
                         struct err *e)
{
	ptrdiff_t slashes = str_find_str(text, STR("://"));
	ptrdiff_t end = slashes < 0 ? -1 : login_end(text, (size_t)slashes + 3);
	struct str scheme, login, pair, encoded, rest;

	*header = STR("");
	if (end < 0)
		return url_parse(a, text, out, e);
	scheme = str_head(text, (size_t)slashes + 3);
	login = str_drop(str_head(text, (size_t)end), scheme.n);
	if (str_has_nul(text) || !http_unescape(a, login, false, &pair))
		return err_set(e, EINVAL, "in a URL's user and password, write %% as %%25");
	if (str_find(login, ':') < 0)
		pair = arena_printf(a, "%.*s:", STR_ARG(pair));
	encoded = base64_encode(a, pair);
	*header = arena_printf(a, "Authorization: Basic %.*s\r\n", STR_ARG(encoded));
	rest = str_drop(text, (size_t)end + 1);
	return url_parse(a, arena_printf(a, "%.*s%.*s", STR_ARG(scheme), STR_ARG(rest)), out, e);
}
