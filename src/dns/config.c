#include "dns/config.h"

#include "dns/zone.h"
#include "model/network/cns.h"

#include <errno.h>

static bool is_host_name(struct str name)
{
	ptrdiff_t dot = str_rfind(name, '.');

	return zone_name_is_valid(name) && dot > 0 && name.p[dot + 1] >= 'a';
}

static int add_server(struct arena *a, struct str zone, struct str text, struct dns_config *c,
                      struct err *e)
{
	struct str name = cns_lower(a, str_head(text, text.n - str_ends(text, STR("."))));
	struct ip ip;

	if (!ip_parse(name, &ip) && !is_host_name(name))
		return err_set(e, EINVAL, "--dns-ns %.*s: give an IP address or a full host name",
		               STR_ARG(text));
	if (zone_name_is_within(name, cns_lower(a, zone)))
		return err_set(e, EINVAL, "--dns-ns %.*s is inside the zone; give its IP address",
		               STR_ARG(text));
	if (c->servers.n == DNS_SERVERS_MAX)
		return err_set(e, EINVAL, "--dns-ns takes at most %d servers", DNS_SERVERS_MAX);
	if (!strs_has(&c->servers, name))
		strs_add(a, &c->servers, name);
	return 0;
}

static int add_secondary(struct str text, struct dns_config *c, struct err *e)
{
	struct str host, digits;
	int64_t port = 53;
	struct ip ip;

	if (!ip_parse(text, &ip) && (!host_port_cut(text, &host, &digits) || !ip_parse(host, &ip) ||
	                             !str_to_i64(digits, &port) || port < 1 || port > UINT16_MAX))
		return err_set(e, EINVAL,
		               "--dns-transfer %.*s: give the secondary as IP or IP:PORT",
		               STR_ARG(text));
	if (c->nsecondaries == DNS_SERVERS_MAX)
		return err_set(e, EINVAL, "--dns-transfer takes at most %d servers",
		               DNS_SERVERS_MAX);
	c->secondaries[c->nsecondaries++] = (struct dns_secondary){ ip, (uint16_t)port };
	return 0;
}

int dns_config_parse(struct arena *a, struct str zone, struct str servers, struct str secondaries,
                     struct dns_config *out, struct err *e)
{
	struct str one;

	*out = (struct dns_config){ 0 };
	while (str_next(&servers, ',', &one))
		if (str_trim(one).n && add_server(a, zone, str_trim(one), out, e))
			return -1;
	while (str_next(&secondaries, ',', &one))
		if (str_trim(one).n && add_secondary(str_trim(one), out, e))
			return -1;
	return 0;
}
