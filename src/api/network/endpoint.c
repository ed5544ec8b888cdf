/* A container's place on a network as clients write it (EndpointSettings): in create and in network connect. Includes create.h. */
#include "base/ip.h"
#include "api/container/create.h"
#include "model/network/ifname.h"

#include <errno.h>

#define SHOWN(s)    STR_ARG(str_head(s, 64))
#define ALIAS_MAX   253                               /* RFC 1035 */
#define ALIASES_MAX 64
#define LINK_LOCAL_MAX 8

static const struct field ipam_fields[] = {
	FIELD(1, endpoint_ipam, ipv4,       "IPv4Address",  0),
	FIELD(2, endpoint_ipam, ipv6,       "IPv6Address",  0),
	FIELD(3, endpoint_ipam, link_local, "LinkLocalIPs", 0),
	FIELD_END
};

const struct field endpoint_config_fields[] = {
	FIELD_OBJ(1, endpoint_config, ipam,     "IPAMConfig", 0, ipam_fields),
	FIELD(2, endpoint_config, links,        "Links",      0),
	FIELD(3, endpoint_config, aliases,      "Aliases",    0),
	FIELD(4, endpoint_config, mac_address,  "MacAddress", 0),
	FIELD(5, endpoint_config, driver_opts,  "DriverOpts", 0),
	FIELD(6, endpoint_config, gw_priority,  "GwPriority", 0),
	FIELD(7, endpoint_config, shown_ip,     "IPAddress",  0),
	FIELD_END
};

static int names_check(const struct strs *l, const char *what, struct err *e)
{
	if (l->n > ALIASES_MAX)
		return err_set(e, EINVAL, "%s: %zu are too many, at most %d", what, l->n, ALIASES_MAX);
	for (size_t i = 0; i < l->n; i++)
		for (size_t k = 0; k <= l->v[i].n; k++) {
			struct str s = l->v[i];

			if (s.n == 0 || s.n > ALIAS_MAX || (k < s.n && ((unsigned char)s.p[k] <= ' ' || s.p[k] == 127)))
				return err_set(e, EINVAL, "invalid %s: it needs 1 to %d printable characters", what, ALIAS_MAX);
		}
	return 0;
}

static int link_local_check(const struct strs *l, struct err *e)
{
	struct ip ip;

	if (l->n > LINK_LOCAL_MAX)
		return err_set(e, EINVAL, "--link-local-ip: %zu are too many, at most %d", l->n, LINK_LOCAL_MAX);
	for (size_t i = 0; i < l->n; i++)
		if (!ip_parse(l->v[i], &ip) || !ip_is_link_local(ip))
			return err_set(e, EINVAL, "invalid link-local IP address: %.*s: it must be in 169.254.0.0/16 or fe80::/64", SHOWN(l->v[i]));
	return 0;
}

/* Docker acts on options in its own namespace only. Others it stores and shows. */
static int driver_opts_check(const struct pairs *l, struct err *e)
{
	for (size_t i = 0; i < l->n; i++) {
		if (str_is(l->v[i].key, OPTION_IFNAME)) {
			if (ifname_check(l->v[i].val, e))
				return -1;
		} else if (str_starts(l->v[i].key, STR("com.docker.network."))) {
			return err_set(e, ENOTSUP, "the driver option %.*s of a network endpoint is not supported", SHOWN(l->v[i].key));
		}
	}
	return l->n <= ALIASES_MAX ? 0 : err_set(e, EINVAL, "--driver-opt: %zu are too many, at most %d", l->n, ALIASES_MAX);
}

int endpoint_wish(const struct endpoint_config *q, struct endpoint_settings *out, struct err *e)
{
	struct mac mac;
	struct ip ip;

	if (link_local_check(&q->ipam.link_local, e) || driver_opts_check(&q->driver_opts, e))
		return -1;
	if (q->ipam.ipv6.n && (!ip_parse(q->ipam.ipv6, &ip) || ip.family != 6))
		return err_set(e, EINVAL, "invalid IPv6 address: %.*s", SHOWN(q->ipam.ipv6));
	if (q->ipam.ipv4.n && (!ip_parse(q->ipam.ipv4, &ip) || ip.family != 4))
		return err_set(e, EINVAL, "invalid IPv4 address: %.*s", SHOWN(q->ipam.ipv4));
	if (q->mac_address.n && !mac_parse(q->mac_address, &mac))
		return err_set(e, EINVAL, "invalid MAC address: %.*s", SHOWN(q->mac_address));
	if (names_check(&q->aliases, "network alias", e) || names_check(&q->links, "link", e))
		return -1;
	out->want_ip = q->ipam.ipv4;
	out->want_ip6 = q->ipam.ipv6;
	out->want_mac = q->mac_address;
	if (q->mac_address.n && ip_parse(q->shown_ip, &ip) && ip.family == 4 && mac_eq(mac, mac_of_ip(ip)))
		out->want_mac = STR_NONE;             /* nobody had asked for it, and it belongs to that address */
	out->aliases = q->aliases;
	out->links = q->links;
	out->link_local = q->ipam.link_local;
	out->driver_opts = q->driver_opts;
	out->gw_priority = q->gw_priority;
	return 0;
}

static bool has_no_endpoint(struct str mode)
{
	return str_is(mode, "none") || str_is(mode, "host") || str_is(mode, "container") || str_starts(mode, STR("container:"));
}

/* What only the container whose network it is can say. */
static int others_network(const struct create_request *q, const struct container *c, struct err *e)
{
	const char *what = q->config.hostname.n ? "hostname and the network mode" :
		q->host.links.n ? "container type network can't be used with links. This would result in undefined behavior" :
		c->ports.n || q->host.publish_all_ports ? "port publishing and the container type network mode" : q->host.dns.n ? "dns and the network mode" :
		q->host.extra_hosts.n ? "custom host-to-IP mapping and the network mode" :
		q->config.exposed_ports.n ? "port exposing and the container type network mode" : NULL;

	return what ? err_set(e, EINVAL, "conflicting options: %s", what) : 0;
}

static int without(const struct create_request *q, struct container *c, struct err *e)
{
	const struct str mode = c->host.network_mode;

	if (str_is(mode, "container") || str_is(mode, "container:"))
		return err_set(e, EINVAL, "invalid network mode: invalid container format container:<name|id>");
	for (size_t i = 0; i < q->net.endpoints.n; i++) {
		const struct endpoint_config *ep = &q->net.endpoints.v[i];

		if (!str_eq(ep->key, mode))
			return err_set(e, EINVAL, "container cannot be connected to %.*s beside other networks", SHOWN(mode));
		if (ep->ipam.ipv4.n || ep->ipam.ipv6.n)
			return err_set(e, EINVAL, "invalid config for network %.*s: invalid endpoint settings:\n"
				       "user specified IP address is supported on user defined networks only", SHOWN(mode));
		if (ep->aliases.n && has_no_endpoint(mode))
			return err_set(e, EINVAL, "invalid config for network %.*s: invalid endpoint settings:\n"
				       "network-scoped alias is supported only for containers in user defined networks", SHOWN(mode));
		if (ep->ipam.link_local.n)
			return err_set(e, EINVAL, "conflicting options: link-local addresses and the network mode");
		if (ep->mac_address.n && !str_is(mode, "none"))
			return err_set(e, EINVAL, "conflicting options: mac-address and the network mode");
	}
	if (c->config.network_disabled)
		c->host.network_mode = STR("none");
	if (str_starts(mode, STR("container:")) && others_network(q, c, e))
		return -1;
	if (c->config.mac_address.n && !str_is(mode, "none"))
		return err_set(e, EINVAL, "conflicting options: mac-address and the network mode");
	if (q->host.links.n && str_is(mode, "host"))
		return err_set(e, EINVAL, "conflicting options: host type networking can't be used with links. This would result in "
			       "undefined behavior");
	c->ports.n = 0;
	return 0;
}

/* Those of EndpointsConfig and no other, if there are any; the network of --network first: it is eth0. */
int endpoints_plan(struct arena *a, const struct create_request *q, struct container *c, struct err *e)
{
	const struct str mode = c->host.network_mode;
	struct endpoints_settings *l = &c->endpoints;
	bool of_mode = false;

	if (has_no_endpoint(mode) || c->config.network_disabled)
		return without(q, c, e);
	*l = (struct endpoints_settings){ arena_new_n(a, struct endpoint_settings, q->net.endpoints.n + 1), 1 };
	l->v[0].network = mode;
	for (size_t i = 0; i < q->net.endpoints.n; i++) {
		const struct endpoint_config *ep = &q->net.endpoints.v[i];
		struct str name = str_is(ep->key, "default") ? STR("bridge") : ep->key;
		size_t at = str_eq(name, mode) ? 0 : l->n++;

		if (has_no_endpoint(name))
			return err_set(e, EINVAL, "container cannot be connected to %.*s beside other networks", SHOWN(name));
		l->v[at].network = name;
		if (endpoint_wish(ep, &l->v[at], e))
			return -1;
		of_mode = of_mode || at == 0;
	}
	if (!of_mode && l->n > 1) {                   /* not the default network beside an internal one */
		l->v++;
		l->n--;
	}
	if (c->config.mac_address.n) {
		struct endpoint_config legacy = { .mac_address = c->config.mac_address };
		struct endpoint_settings ignored = { 0 };

		if (endpoint_wish(&legacy, &ignored, e))
			return -1;
		if (!l->v[0].want_mac.n)
			l->v[0].want_mac = c->config.mac_address;
	}
	if (names_check(&q->host.links, "link", e))
		return -1;
	for (size_t i = 0; i < q->host.links.n; i++) {
		struct str target, alias, link;

		link_cut(q->host.links.v[i], &target, &alias);
		link = arena_printf(a, "%.*s:%.*s", STR_ARG(target), STR_ARG(alias));
		if (!strs_has(&l->v[0].links, link))  /* the CLI sends it in both places */
			strs_add(a, &l->v[0].links, link);
	}
	return 0;
}
