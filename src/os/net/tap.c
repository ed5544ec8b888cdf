#include "os/net/tap.h"

#include "base/fd.h"
#include "os/net/netns.h"
#include "os/net/nlmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <linux/tc_act/tc_mirred.h>
#include <net/if.h>
#include <sys/ioctl.h>

#define INGRESS  TC_H_MAKE(TC_H_INGRESS, 0)
#define CREATE   (NLM_F_CREATE | NLM_F_EXCL)
#define KEYS_MAX 3

static int tap_create(int netns, const char *name, uid_t owner, struct err *e)
{
	struct ifreq request = { .ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR };
	int back = netns_enter(netns, e), rc = 0;
	auto_fd fd = -1;

	if (back < 0)
		return -1;
	snprintf(request.ifr_name, IFNAMSIZ, "%s", name);
	fd = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
	if (fd < 0 || ioctl(fd, TUNSETIFF, &request) || ioctl(fd, TUNSETOWNER, (long)owner) ||
	    ioctl(fd, TUNSETPERSIST, 1L))
		rc = err_sys(e, "create %s with /dev/net/tun", name);
	netns_leave(back);
	return rc;
}

static void put_redirect(struct nl_msg *m, int to)
{
	const struct tc_mirred mirred = { .action = TC_ACT_STOLEN,
		                          .eaction = TCA_EGRESS_REDIR,
		                          .ifindex = (uint32_t)to };
	struct nlattr *actions = nla_nest_start(m, TCA_U32_ACT);
	struct nlattr *first = nla_nest_start(m, 1), *options;

	nla_put_string(m, TCA_ACT_KIND, "mirred");
	options = nla_nest_start(m, TCA_ACT_OPTIONS);
	nla_put(m, TCA_MIRRED_PARMS, sizeof mirred, &mirred);
	nla_nest_end(m, options);
	nla_nest_end(m, first);
	nla_nest_end(m, actions);
}

struct filter {
	uint16_t priority, protocol;
	struct tc_u32_key keys[KEYS_MAX]; /* one of zeros matches all */
	int redirect_to;                  /* 0: the frame goes on as usual */
};

static void filter_add(struct netlink *nl, int link, const struct filter *f)
{
	const struct tcmsg head = { .tcm_ifindex = link,
		                    .tcm_parent = INGRESS,
		                    .tcm_info = (uint32_t)f->priority << 16 | htons(f->protocol) };
	const struct tc_u32_sel selector = { .flags = TC_U32_TERMINAL, .nkeys = KEYS_MAX };
	struct nl_msg *m = netlink_request(nl, RTM_NEWTFILTER, CREATE, &head, sizeof head,
	                                   "add a tc filter (modules cls_u32, act_mirred)");
	char bytes[sizeof selector + sizeof f->keys];
	struct nlattr *options;

	memcpy(bytes, &selector, sizeof selector);
	memcpy(bytes + sizeof selector, f->keys, sizeof f->keys);
	nla_put_string(m, TCA_KIND, "u32");
	options = nla_nest_start(m, TCA_OPTIONS);
	nla_put(m, TCA_U32_SEL, sizeof bytes, bytes);
	if (f->redirect_to)
		put_redirect(m, f->redirect_to);
	nla_nest_end(m, options);
}

static void redirect(struct netlink *nl, int from, int to)
{
	const struct tcmsg head = { .tcm_ifindex = from,
		                    .tcm_handle = INGRESS,
		                    .tcm_parent = TC_H_INGRESS };
	struct nl_msg *m = netlink_request(nl, RTM_NEWQDISC, CREATE, &head, sizeof head,
	                                   "add a qdisc (module sch_ingress)");

	nla_put_string(m, TCA_KIND, "ingress");
	filter_add(nl, from, &(struct filter){ 2, ETH_P_ALL, .redirect_to = to });
}

int tap_join(int netns, const char *name, const char *link, uid_t owner, struct err *e)
{
	const struct filter dhcp = {
		.priority = 1,
		.protocol = ETH_P_IP,
		.keys[0] = { .off = 4, .mask = htonl(0x1fff) }, /* not a later fragment */
		.keys[1] = { .off = 8, .mask = htonl(0xff0000), .val = htonl(IPPROTO_UDP << 16) },
		.keys[2] = { .off = 20, .mask = UINT32_MAX, .val = htonl(68 << 16 | 67) },
	};
	auto_netlink nl = NETLINK_INIT;
	struct link_info other = { 0 };
	int tap;

	if (tap_create(netns, name, owner, e) || netlink_open(&nl, netns, e) ||
	    link_find(&nl, link, &other, e) < 0)
		return -1;
	tap = link_index(&nl, name);
	if (!tap || !other.index)
		return err_set(e, ENODEV, "the link %s is gone", tap ? link : name);
	link_set_mtu(&nl, tap, other.mtu);
	link_no_ipv6(&nl, tap);
	link_set_up(&nl, tap);
	redirect(&nl, tap, other.index);
	redirect(&nl, other.index, tap);
	filter_add(&nl, tap, &dhcp);
	return netlink_commit(&nl, e);
}
