#include "model/node/listeners.h"

#include "model/network/encryption.h"

#include <errno.h>

static const struct {
	const char *name, *holder, *remedy;
	bool udp; /* as well as TCP */
} holders[] = {
	{ "cloudapi", "CloudAPI", "`triton datacenter set cloudapi-port PORT`", false },
	{ "docker", "Docker API", "`triton serve --docker HOST:PORT`", false },
	{ "manta", "object store", "`triton serve --manta HOST:PORT`", false },
	{ "metrics", "metrics listener", "`triton serve --metrics HOST:PORT`", false },
	{ "peer", "peer listener", "`triton serve --peer HOST:PORT`", true },
	{ "dns", "DNS server", "`triton serve --dns HOST:PORT`", true },
};

struct pairs listeners_parse(struct arena *a, struct str text)
{
	struct pairs all = { 0 };

	for (struct str one, name, address; str_next(&text, ',', &one);)
		if (str_cut(one, '=', &name, &address))
			pairs_add(a, &all, name, address);
	return all;
}

struct bound listeners_find(const struct pairs *all, const char *name)
{
	const struct str *address = pairs_get(all, str_of(name));
	struct str host, digits;
	struct ip ip;
	int64_t port;

	if (!address || !host_port_cut(*address, &host, &digits) || !ip_parse(host, &ip) ||
	    !str_to_i64(digits, &port) || port < 1 || port > UINT16_MAX)
		return (struct bound){ 0 };
	return (struct bound){ ip, (uint16_t)port };
}

bool bound_is_wildcard(struct bound b)
{
	return ip_eq(b.ip, (struct ip){ .family = b.ip.family });
}

bool bound_covers(struct bound b, struct ip ip)
{
	if (!b.port)
		return false;
	return bound_is_wildcard(b) ? ip.family <= b.ip.family : ip_eq(b.ip, ip);
}

int listeners_check_port(const struct pairs *all, struct str proto, int64_t port, struct err *e)
{
	if (str_is(proto, "udp") && port && port == tunnel_port(listeners_find(all, "peer").port))
		return err_set(e, EADDRINUSE,
		               "port %d is already in use by triton's WireGuard; choose another",
		               (int)port);
	for (size_t i = 0; port && i < sizeof holders / sizeof *holders; i++)
		if (listeners_find(all, holders[i].name).port == port &&
		    (holders[i].udp || !str_is(proto, "udp")))
			return err_set(
				e, EADDRINUSE,
				"port %d is already in use by triton's %s; choose another, or "
				"have an operator move it with %s",
				(int)port, holders[i].holder, holders[i].remedy);
	return 0;
}
