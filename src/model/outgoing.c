#include "model/outgoing.h"

#include <errno.h>

static bool port_parse(struct str text, int64_t *port)
{
	return str_to_i64(text, port) && *port >= 1 && *port <= UINT16_MAX;
}

static bool ports_parse(struct arena *a, struct str text, struct range_set *out)
{
	struct str from, to;
	int64_t first, last;

	if (!str_cut(text, '-', &from, &to))
		to = from;
	if (!port_parse(from, &first) || !port_parse(to, &last) || last < first)
		return false;
	range_set_add(a, out, range_of_ports((uint16_t)first, (uint16_t)last));
	return true;
}

static bool item_parse(struct arena *a, struct str item, struct outgoing_block *out)
{
	struct cidr subnet;

	if (str_is(item, "servers"))
		return out->servers = true;
	if (str_starts(item, STR("tcp/")) || str_starts(item, STR("udp/")))
		return ports_parse(a, str_drop(item, strlen("tcp/")), &out->ports[*item.p == 'u']);
	if (!cidr_or_ip_parse(item, &subnet))
		return false;
	range_set_add(a, &out->addresses[subnet.ip.family == 6],
	              range_of_cidr(cidr_network(subnet)));
	return true;
}

int outgoing_parse(struct arena *a, struct str text, struct outgoing_block *out, struct err *e)
{
	struct str item;
	bool more = !str_is(text, OUTGOING_NONE);

	*out = (struct outgoing_block){ 0 };
	for (size_t count = 1; more; count++) {
		if (text.n > OUTGOING_TEXT_MAX || count > OUTGOING_ITEMS_MAX)
			return err_set(e, EINVAL,
			               "block-outgoing takes at most %d items in %d bytes",
			               OUTGOING_ITEMS_MAX, OUTGOING_TEXT_MAX);
		more = str_cut(text, ',', &item, &text);
		if (!item_parse(a, str_trim(item), out))
			return err_set(
				e, EINVAL,
				"block-outgoing cannot use \"%.*s\"; give none, or a list such "
				"as servers,tcp/25,udp/6660-6669,192.168.0.0/16",
				STR_ARG(str_head(item, 60)));
	}
	return 0;
}

bool outgoing_is_lan(struct cidr subnet)
{
	return subnet.ip.family == 4 ? subnet.bits >= 8 && subnet.bits <= 30
	                             : subnet.bits >= 32 && subnet.bits <= 126;
}
