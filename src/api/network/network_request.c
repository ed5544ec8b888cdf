/* See network_request.h. */
#include "api/network/network_request.h"

#include "api/container/create.h"
#include "base/ip.h"
#include "codec/json.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 64))
#define OPTION_IPV6      "com.docker.network.enable_ipv6" /* what compose files said before enable_ipv6 */
#define IPAM_OPTIONS_MAX 4096                         /* bytes */

static const struct field pool_fields[] = {
	FIELD(1, pool, subnet,  "Subnet",             0),
	FIELD(2, pool, range,   "IPRange",            0),
	FIELD(3, pool, gateway, "Gateway",            0),
	FIELD(4, pool, aux,     "AuxiliaryAddresses", 0),
	FIELD_END
};

static const struct field ipam_fields[] = {
	FIELD(1, ipam, driver,  "Driver",  0),
	FIELD(2, ipam, options, "Options", 0),
	FIELD_LIST(3, ipam, config, "Config", 0, pool_fields, struct pool),
	FIELD_END
};

const struct field network_request_fields[] = {
	FIELD(1,  network_request, name,        "Name",       0),
	FIELD(2,  network_request, driver,      "Driver",     0),
	FIELD(3,  network_request, scope,       "Scope",      0),
	FIELD_OBJ(4, network_request, ipam,     "IPAM",       0, ipam_fields),
	FIELD(5,  network_request, internal,    "Internal",   0),
	FIELD(6,  network_request, attachable,  "Attachable", 0),
	FIELD(7,  network_request, ingress,     "Ingress",    0),
	FIELD(8,  network_request, config_only, "ConfigOnly", 0),
	FIELD(9,  network_request, ipv4,        "EnableIPv4", 0),
	FIELD(10, network_request, ipv6,        "EnableIPv6", 0),
	FIELD(11, network_request, config_from, "ConfigFrom", 0),
	FIELD(12, network_request, options,     "Options",    0),
	FIELD(13, network_request, labels,      "Labels",     0),
	FIELD_END
};

static bool is_bool(struct str s)
{
	return str_is(s, "true") || str_is(s, "false");
}

static bool wants_ipv6(const struct network_request *q)
{
	const struct str *option = pairs_get(&q->options, STR(OPTION_IPV6));

	return str_is(q->ipv6.json, "true") || (option && network_option_bool(*option) == 1);
}

/* Does the option say what holds without it? Compose files write booleans in any case. */
static bool restates_default(const struct network_request *q, const struct pair *option)
{
	const char *const defaults[][2] = {
		{ "com.docker.network.enable_ipv4", "true" },
		{ OPTION_IPV6, wants_ipv6(q) ? "true" : "false" },
		{ "com.docker.network.bridge.default_bridge", "false" },
		{ "com.docker.network.bridge.inhibit_ipv4", "false" },
		{ "com.docker.network.bridge.gateway_mode_ipv4", "nat" },
		{ "com.docker.network.bridge.gateway_mode_ipv6", "nat" },
		{ "com.docker.network.bridge.trusted_host_interfaces", "" },
	};
	int flag = network_option_bool(option->val);
	struct str val = flag < 0 ? option->val : flag ? STR("true") : STR("false");

	if (str_is(option->key, NETWORK_MTU))
		return str_is(option->val, "0");
	if (q->internal && str_is(val, "isolated"))   /* an internal network's gateway leads to no port of the host */
		val = STR("nat");
	for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++)
		if (str_is(option->key, defaults[i][0]))
			return str_eq_nocase(val, str_of(defaults[i][1]));
	return false;
}

/* They are for IPAM plugins. Docker's default driver stores and shows them, and so do we. */
static int ipam_options_check(struct raw options, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct json_reader r = json_reader_of(&a, options.json);
	struct str key, val;

	if (!options.json.n || str_is(options.json, "null"))
		return 0;
	if (options.json.n > IPAM_OPTIONS_MAX)
		return err_set(e, EINVAL, "IPAM options: %zu bytes are too many, at most %d", options.json.n, IPAM_OPTIONS_MAX);
	for (json_enter_object(&r); json_next_member(&r, &key);)
		json_read_str(&r, &val);
	return json_finish(&r, e) ? err_wrap(e, "IPAM options") : 0;
}

/* Honoured, or true of every network here anyway. Outside its own namespace, Docker's bridge driver only stores and shows them. The rest is refused. */
static int option_check(struct str key, struct str val, struct err *e)
{
	struct ip ip;
	int64_t mtu;

	if (str_is(key, NETWORK_ICC) || str_is(key, NETWORK_MASQUERADE))
		return network_option_bool(val) >= 0 ? 0 : err_set(e, EINVAL, "invalid value for %.*s: %.*s: it must be true or false", STR_ARG(key), SHOWN(val));
	if (str_is(key, NETWORK_HOST_BINDING))
		return ip_parse(val, &ip) ? 0 : err_set(e, EINVAL, "invalid value for %s: %.*s: it must be an IP address", NETWORK_HOST_BINDING, SHOWN(val));
	if (str_is(key, NETWORK_MTU))
		return str_to_i64(val, &mtu) && mtu >= 576 && mtu <= 65535 ? 0 :
		       err_set(e, EINVAL, "invalid value for %s: %.*s: it must be 576 or more", NETWORK_MTU, SHOWN(val));
	if (str_is(key, "com.docker.network.bridge.name") || str_is(key, "com.docker.network.container_iface_prefix") ||
	    str_is(key, NETWORK_ENCRYPTED) || !str_starts(key, STR("com.docker.network.")))
		return 0;
	return err_set(e, ENOTSUP, "the network option %.*s=%.*s is not supported", SHOWN(key), SHOWN(val));
}

/* RFC 8200 section 5: a link with less has no IPv6. */
static int mtu_check(const struct network_request *q, const struct pair *option, struct err *e)
{
	int64_t mtu;

	if (wants_ipv6(q) && str_is(option->key, NETWORK_MTU) && str_to_i64(option->val, &mtu) && mtu < 1280)
		return err_set(e, EINVAL, "invalid value for %s: %.*s: with --ipv6 it must be 1280 or more", NETWORK_MTU, SHOWN(option->val));
	return 0;
}

int network_request_check(const struct network_request *q, struct err *e)
{
	struct raw from = q->config_from;
	size_t v4 = 0, v6 = 0;

	if (raw_given(q->ipv6) && !is_bool(q->ipv6.json))
		return err_set(e, EINVAL, "EnableIPv6 must be true or false");
	if (str_is(q->ipv4.json, "false"))
		return err_set(e, ENOTSUP, "--ipv4=false is not supported: every network has IPv4");
	if (q->ingress || q->config_only || (raw_given(from) && !str_is(from.json, "{\"Network\":\"\"}")))
		return err_set(e, ENOTSUP, "--ingress, --config-only and --config-from are not supported");
	if (q->scope.n && !str_is(q->scope, "local") && !str_is(q->scope, "swarm"))
		return err_set(e, ENOTSUP, "--scope %.*s is not supported: use local or swarm", SHOWN(q->scope));
	if (q->ipam.driver.n && !str_is(q->ipam.driver, "default"))
		return err_set(e, EINVAL, "could not find plugin %.*s in v1 plugin registry: plugin not found", SHOWN(q->ipam.driver));
	if (ipam_options_check(q->ipam.options, e))
		return -1;
	for (size_t i = 0; i < q->ipam.config.n; i++) {
		const struct pool *p = &q->ipam.config.v[i];

		if (p->subnet.n == 0 && (p->gateway.n || p->range.n || p->aux.n))
			return err_set(e, EINVAL, "invalid network config:\ninvalid IPAM config: a gateway, ip-range or auxiliary address needs a subnet");
		v6 += str_find(p->subnet, ':') >= 0;
		v4 += p->subnet.n && str_find(p->subnet, ':') < 0;
	}
	if (v4 > 1 || v6 > 1)
		return err_set(e, EINVAL, "bridge driver doesn't support multiple subnets");
	for (size_t i = 0; i < q->options.n; i++)
		if (!restates_default(q, &q->options.v[i]) &&
		    (option_check(q->options.v[i].key, q->options.v[i].val, e) || mtu_check(q, &q->options.v[i], e)))
			return -1;
	return 0;
}

struct network network_request_plan(const struct network_request *q)
{
	struct network in = { .name = q->name, .driver = str_is(q->driver, "default") ? STR_NONE : q->driver, .internal = q->internal,
		.attachable = q->attachable, .swarm_scope = str_is(q->scope, "swarm"), .ipv6 = wants_ipv6(q), .labels = q->labels, .options = q->options,
		.ipv6_by_default = !str_is(q->ipv6.json, "false") && !pairs_get(&q->options, STR(OPTION_IPV6)),
		.ipam_options.json = q->ipam.options.json.n ? q->ipam.options.json : STR("null") };

	for (size_t i = 0; i < q->ipam.config.n; i++) {
		const struct pool *p = &q->ipam.config.v[i];

		if (!p->subnet.n)
			continue;
		if (str_find(p->subnet, ':') >= 0) {
			in.subnet6 = p->subnet;
			in.gateway6 = p->gateway;
			in.ip_range6 = p->range;
			in.aux6 = p->aux;
			continue;
		}
		in.subnet = p->subnet;
		in.gateway = p->gateway;
		in.ip_range = p->range;
		in.aux = p->aux;
	}
	return in;
}
