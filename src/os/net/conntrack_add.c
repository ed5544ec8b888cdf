#include "os/net/conntrack_add.h"

#include "os/net/nlmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>

/* Each connection gets up to three answers, and a socket's default buffer holds about 200. */
#define BATCH_MAX 32

#define WINDOW_SCALE_MAX 14 /* RFC 7323 */

bool conntrack_is_closing(uint8_t state)
{
	return state >= TCP_CONNTRACK_FIN_WAIT && state <= TCP_CONNTRACK_CLOSE;
}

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
	/* Without CLOSE_INIT, a later SYN would pass the firewall as a part of the old connection.
	 */
	uint8_t set = IP_CT_TCP_FLAG_WINDOW_SCALE |
	              (conntrack_is_closing(state) ? IP_CT_TCP_FLAG_CLOSE_INIT : 0);
	struct nf_ct_tcp_flags flags = { set, set };

	nla_put_u8(m, CTA_PROTOINFO_TCP_STATE, state);
	nla_put(m, CTA_PROTOINFO_TCP_FLAGS_ORIGINAL, sizeof flags, &flags);
	nla_put(m, CTA_PROTOINFO_TCP_FLAGS_REPLY, sizeof flags, &flags);
	/* Conntrack does not follow what exceeds a window, and would then not believe an RST. */
	nla_put_u8(m, CTA_PROTOINFO_TCP_WSCALE_ORIGINAL, WINDOW_SCALE_MAX);
	nla_put_u8(m, CTA_PROTOINFO_TCP_WSCALE_REPLY, WINDOW_SCALE_MAX);
	nla_nest_end(m, tcp);
	nla_nest_end(m, info);
	nla_put_u32(m, CTA_STATUS, htonl(IPS_CONFIRMED | answered));
}

static void forget(struct netlink *nl, int type, struct conntrack_end from, struct conntrack_end to)
{
	put_tuple(request(nl, IPCTNL_MSG_CT_DELETE, 0), type, from, to);
	netlink_tolerate(nl, ENOENT);
}

int conntrack_batch_begin(struct conntrack_batch *b, int netns, struct err *e)
{
	b->n = 0;
	if (netlink_open_protocol(&b->nl, netns, NETLINK_NETFILTER, e) == 0)
		return 0;
	netlink_close(&b->nl);
	return -1;
}

int conntrack_batch_add(struct conntrack_batch *b, const struct conntrack_tcp *c, struct err *e)
{
	struct nl_msg *m;

	forget(&b->nl, CTA_TUPLE_REPLY, c->server, c->client);
	forget(&b->nl, CTA_TUPLE_ORIG, c->client, c->entrance);
	m = request(&b->nl, IPCTNL_MSG_CT_NEW, NLM_F_CREATE | NLM_F_EXCL);
	put_tuple(m, CTA_TUPLE_ORIG, c->client, c->entrance);
	put_tuple(m, CTA_TUPLE_REPLY, c->entrance, c->client); /* the kernel applies NAT to it */
	put_dnat(m, c->server);
	put_state(m, c->state);
	nla_put_u32(m, CTA_TIMEOUT, htonl(c->timeout_s));
	netlink_tolerate(&b->nl, EEXIST);
	return ++b->n % BATCH_MAX ? 0 : netlink_commit(&b->nl, e);
}

int conntrack_batch_end(struct conntrack_batch *b, struct err *e)
{
	int rc = netlink_commit(&b->nl, e);

	netlink_close(&b->nl);
	return rc;
}
