#include "api/auth/source_ip.h"

#include "model/node/node_address.h"
#include "overlay/rules.h"
#include "store/view_records.h"

static bool is_ip(struct str text, struct ip ip)
{
	struct ip parsed;

	return ip_parse(text, &parsed) && ip_eq(parsed, ip);
}

/* Also if the nodes cannot be read. */
static bool may_be_a_node(struct view_txn *t, struct ip ip)
{
	auto_records all = view_records(t, STR(KEY_NODE "/"), node_fields, NULL);
	struct node n;

	while (RECORDS_NEXT(&all, &n)) {
		if (is_ip(node_ip(&n), ip))
			return true;
		for (size_t i = 0; i < n.other_ips.n; i++)
			if (is_ip(n.other_ips.v[i], ip))
				return true;
	}
	return all.failed;
}

/* One request may ask for each object of a list, so the last answer is kept. */
static bool is_behind_a_node(struct req *r, struct ip ip)
{
	static thread_local struct {
		struct ip ip;
		int64_t revision;
		bool is_node;
	} last;
	auto_view t = { 0 };
	struct err e;

	if (view_begin(api_of(r)->view, &t, &e))
		return true;
	if (!ip_eq(last.ip, ip) || last.revision != view_revision(&t))
		last = (typeof(last)){ ip, view_revision(&t), may_be_a_node(&t, ip) };
	return last.is_node;
}

struct str api_source_ip(struct req *r)
{
	struct str host, digits, first, bits;
	struct cidr uplinks6;
	int64_t port;
	struct ip ip;

	if (!r->conn || !host_port_cut(str_of(r->conn->peer), &host, &digits))
		return STR("");
	if (!ip_parse(host, &ip) || !str_to_i64(digits, &port))
		return host;
	cidr_parse(STR(OVERLAY_UPLINKS6 "/96"), &uplinks6);
	if (!cidr_has(uplinks6, ip) && (port > RULES_NAT_LAST || !is_behind_a_node(r, ip)))
		return host;
	str_cut(STR(OVERLAY_UPLINKS), '/', &first, &bits);
	return first;
}
