#include "image/egress.h"

#include "base/domain.h"
#include "base/version.h"
#include "codec/rec.h"
#include "os/fd.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/mman.h>

/* "HOST[:PORT]" and nothing else; the port defaults to that of `scheme`. */
static bool parse_authority(struct arena *a, struct str scheme, struct str text, struct url *out)
{
	struct str url = arena_printf(a, "%.*s://%.*s", STR_ARG(scheme), STR_ARG(text));

	return !strpbrk(arena_cstr(a, text), "/?#") && url_parse(a, url, out, NULL) == 0;
}

int mirror_parse(struct arena *a, struct str setting, struct mirror *out, struct err *e)
{
	if (!str_cut(setting, '=', &out->registry, &out->text)) {
		out->registry = STR("docker.io");
		out->text = setting;
	}
	if (!parse_authority(a, STR("https"), out->registry, &out->url))
		return err_set(e, EINVAL, "expected URL or REGISTRY=URL");
	if (str_is(out->registry, "index.docker.io"))
		out->registry = STR("docker.io");
	if (url_parse(a, out->text, &out->url, e))
		return -1;
	if (out->url.fragment.n || str_find(out->url.path, '?') >= 0)
		return err_set(e, EINVAL, "the URL must have no query or fragment");
	return 0;
}

static struct str from_environment(const char *upper, const char *lower)
{
	struct str value = str_of(getenv(upper));

	return value.n ? value : str_of(getenv(lower));
}

int egress_init(struct egress *settings, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct mirror mirror;
	struct cidr network;
	struct url url;

	if (settings->mirrors.n > EGRESS_LIST_MAX || settings->insecure.n > EGRESS_LIST_MAX)
		return err_set(e, EINVAL, "more than %d mirrors or insecure registries",
		               EGRESS_LIST_MAX);
	for (size_t i = 0; i < settings->mirrors.n; i++)
		if (mirror_parse(&a, settings->mirrors.v[i], &mirror, e))
			return err_wrap(e, "--registry-mirror");
	for (size_t i = 0; i < settings->insecure.n; i++) {
		struct str *entry = &settings->insecure.v[i];

		if (str_starts(*entry, STR("http://")) || str_starts(*entry, STR("https://")))
			*entry = str_drop(*entry, (size_t)str_find(*entry, ':') + 3);
		if (!cidr_parse(*entry, &network) &&
		    !parse_authority(&a, STR("https"), *entry, &url))
			return err_set(e, EINVAL,
			               "--insecure-registry %.*s: expected HOST[:PORT] or a CIDR",
			               STR_ARG(*entry));
	}
	settings->http_proxy = from_environment("HTTP_PROXY", "http_proxy");
	settings->https_proxy = from_environment("HTTPS_PROXY", "https_proxy");
	settings->no_proxy = from_environment("NO_PROXY", "no_proxy");
	return 0;
}

int egress_to_fd(const struct egress *settings, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str record = rec_encode_arena(&a, egress_fields, settings);
	auto_fd fd = memfd_create("egress", MFD_CLOEXEC);

	if (fd < 0 || fd_write_all(fd, record.p, record.n))
		return err_sys(e, "pass on the registry settings");
	return fd_take(&fd);
}

int egress_from_fd(struct arena *a, int fd, struct egress *out, struct err *e)
{
	auto_fd owned = fd;
	off_t size = lseek(owned, 0, SEEK_END);
	char *record = size < 0 ? NULL : arena_alloc(a, (size_t)size);

	if (!record || pread(owned, record, (size_t)size, 0) != size)
		return err_sys(e, "read the registry settings");
	return rec_decode(a, str_make(record, (size_t)size), egress_fields, out, e);
}

struct egress egress_redact(struct arena *a, const struct egress *settings)
{
	struct egress shown = *settings;

	shown.http_proxy = proxy_redact(a, shown.http_proxy);
	shown.https_proxy = proxy_redact(a, shown.https_proxy);
	return shown;
}

static bool insecure_matches(struct arena *a, struct str entry, const struct egress_route *route)
{
	struct str rest = route->addresses, address;
	struct cidr network;
	struct url url;
	struct ip ip;

	if (!cidr_parse(entry, &network))
		return parse_authority(a, route->url.scheme, entry, &url) &&
		       url_same_origin(&url, &route->url);
	while (str_next(&rest, ' ', &address))
		if (ip_parse(address, &ip) && cidr_has(network, ip))
			return true;
	return false;
}

/* False for what a proxy might read as an address or as itself, although we could not resolve it.
 */
static bool is_remote_name(struct str host)
{
	struct str last_label;

	while (str_ends(host, STR(".")))
		host.n--;
	last_label = str_drop(host, (size_t)(str_rfind(host, '.') + 1));
	return last_label.n && isalpha((unsigned char)last_label.p[0]) && str_find(host, ':') < 0 &&
	       !host_in_domain(host, STR("localhost"));
}

int egress_route(struct arena *a, const struct egress *settings, const struct address_scope *scope,
                 struct egress_route *route, struct err *e)
{
	const struct url url = route->url;
	bool tls = str_is(url.scheme, "https");
	struct str proxy = tls ? settings->https_proxy : settings->http_proxy;
	bool is_proxied = proxy.n && !proxy_is_bypassed(settings->no_proxy, url.host, url.port);
	struct err lookup;

	*route = (struct egress_route){ .url = url, .class = ADDRESS_PUBLIC };
	if (address_choose(a, scope, url.host, url.port, false, &route->addresses, &route->class,
	                   &lookup) &&
	    (!is_proxied || lookup.code == EACCES || !is_remote_name(url.host)))
		return err_set(e, lookup.code, "%s", lookup.msg);
	for (size_t i = 0; i < settings->insecure.n; i++)
		route->is_insecure |= insecure_matches(a, settings->insecure.v[i], route);
	if (is_proxied && route->class != ADDRESS_LOOPBACK &&
	    proxy_parse(a, proxy, &route->proxy, e))
		return err_wrap(e, "%s of triton serve", tls ? "HTTPS_PROXY" : "HTTP_PROXY");
	return 0;
}

struct http_client egress_client(const struct egress_route *route)
{
	return (struct http_client){
		.host = route->url.host,
		.port = route->url.port,
		.tls = str_is(route->url.scheme, "https"),
		.address = route->addresses,
		.proxy = route->proxy,
	};
}

struct str egress_user_agent(struct arena *a)
{
	return arena_printf(a, "User-Agent: triton/%s\r\n", triton_version);
}
