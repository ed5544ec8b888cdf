#include "os/net/conntrack_add.h"

#include "os/net/nlmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

static struct nl_msg *request(struct netlink *nl, int type, int flags)
{
	struct nfgenmsg h = { .nfgen_family = AF_INET, .version = NFNETLINK_V0 };

	return netlink_request(nl, NFNL_SUBSYS_CTNETLINK << 8 | type, flags, &h, sizeof h,
	                       "add a connection to conntrack");
}

static void put_tuple(struct nl_msg *m, int type, struct conntrack_end from,
                      struct conntrack_end to)
{
	struct nlattr *tuple = nla_nest_start(m, type), *part = nla_nest_start(m, CTA_TUPLE_IP);

	nla_put(m, CTA_IP_V4_SRC, 4, from.ip.b);
	nla_put(m, CTA_IP_V4_DST, 4, to.ip.b);
	nla_nest_end(m, part);
	part = nla_nest_start(m, CTA_TUPLE_PROTO);
	nla_put_u8(m, CTA_PROTO_NUM, IPPROTO_TCP);
	nla_put_u16(m, CTA_PROTO_SRC_PORT, htons(from.port));
	nla_put_u16(m, CTA_PROTO_DST_PORT, htons(to.port));
	nla_nest_end(m, part);
	nla_nest_end(m, tuple);
}

static void put_dnat(struct nl_msg *m, struct conntrack_end to)
{
	struct nlattr *nat = nla_nest_start(m, CTA_NAT_DST), *ports;

	nla_put(m, CTA_NAT_V4_MINIP, 4, to.ip.b);
	ports = nla_nest_start(m, CTA_NAT_PROTO);
	nla_put_u16(m, CTA_PROTONAT_PORT_MIN, htons(to.port));
	nla_nest_end(m, ports);
	nla_nest_end(m, nat);
}

static void put_state(struct nl_msg *m, uint8_t state)
{
	struct nlattr *info = nla_nest_start(m, CTA_PROTOINFO);
	struct nlattr *tcp = nla_nest_start(m, CTA_PROTOINFO_TCP);
	uint32_t answered = state == TCP_CONNTRACK_SYN_SENT ? 0 : IPS_SEEN_REPLY | IPS_ASSURED;

	nla_put_u8(m, CTA_PROTOINFO_TCP_STATE, state);
	nla_nest_end(m, tcp);
	nla_nest_end(m, info);
	nla_put_u32(m, CTA_STATUS, htonl(IPS_CONFIRMED | answered));
}

static void forget(struct netlink *nl, int type, struct conntrack_end from, struct conntrack_end to)
{
	put_tuple(request(nl, IPCTNL_MSG_CT_DELETE, 0), type, from, to);
	netlink_tolerate(nl, ENOENT);
}

int conntrack_add_tcp(int netns, const struct conntrack_tcp *c, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	struct nl_msg *m;

	if (netlink_open_protocol(&nl, netns, NETLINK_NETFILTER, e))
		return -1;
	forget(&nl, CTA_TUPLE_REPLY, c->server, c->client);
	if (!c->yields)
		forget(&nl, CTA_TUPLE_ORIG, c->client, c->entrance);
	m = request(&nl, IPCTNL_MSG_CT_NEW, NLM_F_CREATE | NLM_F_EXCL);
	put_tuple(m, CTA_TUPLE_ORIG, c->client, c->entrance);
	put_tuple(m, CTA_TUPLE_REPLY, c->entrance, c->client); /* the kernel applies NAT to it */
	put_dnat(m, c->server);
	put_state(m, c->state);
	nla_put_u32(m, CTA_TIMEOUT, htonl(c->timeout_s));
	netlink_tolerate(&nl, EEXIST);
	return netlink_commit(&nl, e);
}
