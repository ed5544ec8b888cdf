#include "model/node/node_address.h"

#include "base/ip.h"

bool address_is_private(struct str text)
{
	static const char *const ranges[] = { "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16",
		                              "100.64.0.0/10" };
	struct cidr range;
	struct ip ip;

	for (size_t k = 0; k < sizeof ranges / sizeof *ranges; k++)
		if (ip_parse(text, &ip) && cidr_parse(str_of(ranges[k]), &range) &&
		    cidr_has(range, ip))
			return true;
	return false;
}

bool address_is_public_ipv4(struct str text)
{
	struct ip ip;

	return ip_parse(text, &ip) && ip.family == 4 && !address_is_private(text) &&
	       !str_starts(text, STR("127.")) && !str_starts(text, STR("169.254."));
}

struct str node_ip(const struct node *n)
{
	struct str host, port;

	return host_port_cut(n->address, &host, &port) ? host : STR("");
}

struct str node_nat_ip(const struct node *n)
{
	struct str label = pairs_value(&n->labels, LABEL_PUBLIC_IP);

	return address_is_public_ipv4(label) ? label : STR("");
}

struct str node_public_ip(const struct node *n)
{
	if (node_nat_ip(n).n)
		return node_nat_ip(n);
	for (size_t i = 0; !address_is_public_ipv4(node_ip(n)) && i < n->other_ips.n; i++)
		if (address_is_public_ipv4(n->other_ips.v[i]))
			return n->other_ips.v[i];
	return node_ip(n);
}
