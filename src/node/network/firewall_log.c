/* Reads what an account's rules have logged in this node's networks. */
#include "node/network/sync.h"

#include "base/clock.h"
#include "firewall/log.h"
#include "firewall/rule.h"
#include "overlay/firewall.h"

#include <netinet/in.h>

static struct str protocol_name(uint8_t number)
{
	const struct fw_protocol *p = fw_protocols;

	while (p->name && p->number != number)
		p++;
	return str_of(p->name);
}

static struct fw_flow flow_of(struct arena *a, const struct nft_flow *seen,
                              const struct fwrule *rule, struct str network)
{
	char text[IP_TEXT_MAX];
	struct fw_flow flow = {
		.last.ns = clock_wall_ns() - (FW_LOG_KEEP_MS - (int64_t)seen->left_ms) * 1000000,
		.rule = rule->id,
		.action = seen->tag & FW_LOG_ALLOWED ? STR("allow") : STR("block"),
		.direction = seen->tag & FW_LOG_INBOUND ? STR("in") : STR("out"),
		.protocol = protocol_name(seen->protocol),
		.packets = (int64_t)seen->packets,
		.network = network,
	};

	flow.from = arena_str(a, ip_format(seen->from, text));
	flow.to = arena_str(a, ip_format(seen->to, text));
	if (fw_is_icmp(seen->protocol))
		flow.port = arena_printf(a, "%d:%d", seen->port >> 8, seen->port & 0xff);
	else if (seen->protocol == IPPROTO_TCP || seen->protocol == IPPROTO_UDP)
		flow.port = arena_printf(a, "%d", seen->port);
	return flow;
}

static int add_network(struct node_role *n, struct arena *a, const struct network *net,
                       const struct fwrules *rules, struct fw_log *out, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct nft_flows seen = { 0 };
	bool full;

	if (overlay_firewall_flows(n->overlay, net->id, &scratch, &seen, &full, e))
		return -1;
	if (full)
		strs_add(a, &out->full, net->name);
	for (size_t i = 0; i < seen.n; i++) {
		const struct fwrule *rule = fw_log_rule(rules, seen.v[i].tag);

		if (rule)
			ARENA_APPEND(a, &out->flows, flow_of(a, &seen.v[i], rule, net->name));
	}
	return 0;
}

int op_firewall_log(struct ipc_req *r, void *in, struct err *e)
{
	const struct fw_log_call *q = in;
	struct node_role *n = r->ctx;
	LIST_OF(struct network) networks = { 0 };
	struct fwrules rules = { 0 };
	struct arena *a = r->arena;
	struct fw_log out = { 0 };
	auto_view t = { 0 };

	if (view_begin(n->view, &t, e) ||
	    view_list(&t, a, key_make(a, KEY_FWRULE, q->account, q->rule.n ? q->rule : STR("")),
	              fwrule_fields, sizeof *rules.v, &rules, e) ||
	    view_list(&t, a, key_prefix(a, KEY_NETWORK, q->account), network_fields,
	              sizeof *networks.v, &networks, e))
		return -1;
	for (size_t i = 0; i < networks.n; i++)
		if (overlay_network_has(n->overlay, networks.v[i].id) &&
		    add_network(n, a, &networks.v[i], &rules, &out, e))
			return -1;
	fw_log_trim(&out);
	return ipc_reply(r, fw_log_fields, &out, NULL, 0);
}
