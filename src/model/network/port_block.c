#include "model/network/port_block.h"

#include "base/ip.h"
#include "model/node/node_address.h"

#define LARGE_PORTS 1024

const struct field port_use_fields[] = {
	FIELD(1, port_use, node, "node", 0),
	FIELD(2, port_use, node_name, "node_name", 0),
	FIELD(3, port_use, addresses, "addresses", 0),
	FIELD(4, port_use, first, "first", 0),
	FIELD(5, port_use, ports, "ports", 0),
	FIELD(6, port_use, account, "account", 0),
	FIELD(7, port_use, account_id, "account_id", 0),
	FIELD(8, port_use, since, "since", 0),
	FIELD(9, port_use, until, "until", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field port_request_fields[] = {
	FIELD_LIST(1, port_request, wanted, "wanted", 0, port_use_fields, struct port_use),
	FIELD_LIST(2, port_request, returned, "returned", 0, port_use_fields, struct port_use),
	FIELD(3, port_request, busy, "busy", FIELD_NO_JSON),
	FIELD_END,
};

static void address_add(struct arena *a, struct strs *all, struct str address)
{
	char text[IP_TEXT_MAX];
	struct ip ip;

	if (ip_parse(address, &ip))
		strs_add(a, all, arena_str(a, ip_format(ip, text)));
}

struct strs port_use_addresses(struct arena *a, const struct node *n)
{
	struct strs all = { 0 };

	address_add(a, &all, node_ip(n));
	address_add(a, &all, node_nat_ip(n));
	for (size_t i = 0; i < n->other_ips.n; i++)
		address_add(a, &all, n->other_ips.v[i]);
	return all;
}

int port_block_size(int64_t ports)
{
	int size = 0;

	while (size < PORT_BLOCK_SIZES - 1 && PORT_BLOCK_PORTS(size) < ports)
		size++;
	return size;
}

/* Small blocks fill the range from below and large ones from above, so that large gaps remain. */
static int64_t gap_find(const bool taken[PORT_UNITS], struct str busy, int ports)
{
	for (int i = 0; i < PORT_BLOCKS_PORTS / ports; i++) {
		int first = ports < LARGE_PORTS ? PORT_BLOCKS_FIRST + i * ports
		                                : PORT_BLOCKS_END - (i + 1) * ports;
		size_t unit = (size_t)first / PORT_UNIT, end = (size_t)(first + ports) / PORT_UNIT;

		while (unit < end && !taken[unit] && !(unit < busy.n && busy.p[unit]))
			unit++;
		if (unit == end)
			return first;
	}
	return 0;
}

/* A larger block must leave room for two more like it, so those who come later still get some.
 * Connections without a block keep no account from having the smallest one. */
int64_t port_block_place(const struct port_uses *held, struct str busy, int size)
{
	int ports = PORT_BLOCK_PORTS(size);
	int64_t left = PORT_BLOCKS_PORTS;
	bool taken[PORT_UNITS] = { 0 };

	for (const struct port_use *use = held->v; use < held->v + held->n; use++) {
		memset(taken + use->first / PORT_UNIT, true, (size_t)use->ports / PORT_UNIT);
		left -= use->ports;
	}
	if (size == 0)
		return gap_find(taken, busy, ports) ?: gap_find(taken, STR_NONE, ports);
	return left < PORT_BLOCKS_RESERVE + 3 * ports ? 0 : gap_find(taken, busy, ports);
}
