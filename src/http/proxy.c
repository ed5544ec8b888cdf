#include "http/proxy.h"

#include "base/domain.h"
#include "base/ip.h"
#include "codec/base64.h"
#include "http/client.h"

#include <errno.h>

struct parts {
	struct str scheme, credentials, rest; /* the scheme includes "://" */
};

static struct parts split(struct str text)
{
	ptrdiff_t colon = str_find(text, ':'), at;
	struct parts p = { 0 };

	if (colon >= 0 && str_starts(str_drop(text, (size_t)colon), STR("://")))
		p.scheme = str_head(text, (size_t)colon + 3);
	p.rest = str_drop(text, p.scheme.n);
	at = str_rfind(p.rest, '@');
	if (at >= 0) {
		p.credentials = str_head(p.rest, (size_t)at);
		p.rest = str_drop(p.rest, (size_t)at + 1);
	}
	return p;
}

int proxy_parse(struct arena *a, struct str text, struct http_proxy *out, struct err *e)
{
	struct parts p = split(str_trim(text));
	struct str pair;
	struct url u;

	if (p.scheme.n && !str_eq_nocase(p.scheme, STR("http://")))
		return err_set(e, EINVAL, "only http:// proxies are supported");
	if (url_parse(a, arena_printf(a, "http://%.*s", STR_ARG(p.rest)), &u, e))
		return -1;
	*out = (struct http_proxy){ .host = u.host, .port = u.port };
	if (!p.credentials.n)
		return 0;
	if (!http_unescape(a, p.credentials, false, &pair))
		return err_set(e, EINVAL, "bad escape in the user or password; write %% as %%25");
	if (str_find(pair, ':') < 0)
		pair = arena_printf(a, "%.*s:", STR_ARG(pair));
	pair = base64_encode(a, pair);
	out->authorization = arena_printf(a, "Proxy-Authorization: Basic %.*s\r\n", STR_ARG(pair));
	return 0;
}

struct str proxy_redact(struct arena *a, struct str text)
{
	struct parts p = split(text);

	if (!p.credentials.n)
		return text;
	return arena_printf(a, "%.*sxxxxx:xxxxx@%.*s", STR_ARG(p.scheme), STR_ARG(p.rest));
}

static bool entry_matches(struct str entry, struct str host, int port)
{
	struct str name, digits;
	struct ip address, listed;
	struct cidr network;
	bool is_address = ip_parse(host, &address);
	int64_t number;

	if (str_is(entry, "*"))
		return true;
	if (cidr_parse(entry, &network))
		return is_address && cidr_has(network, address);
	if (!ip_parse(entry, &listed) && host_port_cut(entry, &name, &digits)) {
		if (!str_to_i64(digits, &number) || number != port)
			return false;
		entry = name;
	}
	if (is_address)
		return ip_parse(entry, &listed) && ip_eq(listed, address);
	if (str_starts(entry, STR("*.")))
		entry = str_drop(entry, 1);
	return entry.n && host_in_domain(host, entry);
}

bool proxy_is_bypassed(struct str no_proxy, struct str host, int port)
{
	struct str entry;

	while (str_next(&no_proxy, ',', &entry))
		if (entry_matches(str_trim(entry), host, port))
			return true;
	return false;
}
