#include "store/network/default_ipv6.h"

#include "os/caps.h"
#include "store/cmd.h"

#define IPV6_LEAST_MTU 1280 /* RFC 8200, section 5 */

bool any_is_ipv6(const struct strs *addresses)
{
	for (size_t i = 0; i < addresses->n; i++)
		if (str_contains(addresses->v[i], ":"))
			return true;
	return false;
}

static bool node_has_ipv6(const struct node *n)
{
	return str_starts(n->address, STR("[")) || any_is_ipv6(&n->other_ips);
}

static bool network_suits(const struct network *net)
{
	const struct str *option = pairs_get(&net->options, STR(NETWORK_MTU));
	int64_t mtu;

	if (option && str_to_i64(*option, &mtu) && mtu < IPV6_LEAST_MTU)
		return false;
	return !net->internal && !net->ipv6 && !net->subnet6.n;
}

int default_ipv6_decide(struct command_env *c, struct network *net, struct err *e)
{
	struct nodes nodes = { 0 };

	if (net->ipv6_by_default && network_suits(net) && nodes_list(c, &nodes, e))
		return -1;
	net->ipv6_by_default = nodes.n > 0;
	for (size_t i = 0; i < nodes.n; i++)
		net->ipv6_by_default &= node_has_ipv6(&nodes.v[i]);
	net->ipv6 |= net->ipv6_by_default;
	return 0;
}

/* A VPN client routes and filters IPv4, and would let IPv6 go around its tunnel. */
static bool container_declines(const struct host_config *h)
{
	uint64_t caps = 0;

	for (size_t i = 0; i < h->sysctls.n; i++)
		if (str_ends(h->sysctls.v[i].key, STR(".disable_ipv6")))
			return !str_is(h->sysctls.v[i].val, "0");
	caps_choose(CAPS_DEFAULT, &h->cap_add, &h->cap_drop, &caps, NULL);
	return caps & CAP_BIT(NET_ADMIN);
}

int alloc_container_address(struct command_env *c, struct network net, const struct container *ct,
                            struct endpoint_settings *ep, struct err *e)
{
	if (net.ipv6_by_default && container_declines(&ct->host))
		net.gateway6 = STR_NONE;
	return alloc_address(c, &net, ct->id, ep, e);
}
