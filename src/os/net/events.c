#include "os/net/events.h"

#include "os/fd.h"
#include "os/net/nft_encode.h"

#include <errno.h>
#include <linux/rtnetlink.h>

#define NFT(type)  (NFNL_SUBSYS_NFTABLES << 8 | (type))
#define BIT(group) (1u << ((group)-1))

static int subscribe(int protocol, unsigned groups, struct err *e)
{
	auto_fd fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, protocol);
	struct sockaddr_nl at = { .nl_family = AF_NETLINK, .nl_groups = groups };

	if (fd < 0 || bind(fd, (struct sockaddr *)&at, sizeof at))
		return err_sys(e, "listen for netlink events");
	return fd_take(&fd);
}

int net_events_nftables(struct err *e)
{
	return subscribe(NETLINK_NETFILTER, BIT(NFNLGRP_NFTABLES), e);
}

int net_events_routing_rules(struct err *e)
{
	return subscribe(NETLINK_ROUTE, BIT(RTNLGRP_IPV4_RULE) | BIT(RTNLGRP_IPV6_RULE), e);
}

int net_events_addresses(struct err *e)
{
	return subscribe(NETLINK_ROUTE, BIT(RTNLGRP_IPV4_IFADDR) | BIT(RTNLGRP_IPV6_IFADDR), e);
}

static unsigned event_of(int type)
{
	switch (type) {
	case NFT(NFT_MSG_DELTABLE):
		return NET_TABLE_DELETED | NET_FILTER_CHANGED;
	case NFT(NFT_MSG_NEWCHAIN):
	case NFT(NFT_MSG_DELCHAIN):
	case NFT(NFT_MSG_NEWRULE):
	case NFT(NFT_MSG_DELRULE):
		return NET_FILTER_CHANGED;
	case RTM_DELRULE:
		return NET_RULE_DELETED;
	default:
		return 0;
	}
}

unsigned net_events_read(int fd)
{
	struct nlmsghdr batch[8192 / sizeof(struct nlmsghdr)]; /* NLMSG_GOODSIZE at most */
	unsigned events = 0;
	int n;

	while ((n = (int)recv(fd, batch, sizeof batch, 0)) > 0 || (n < 0 && errno == ENOBUFS)) {
		if (n < 0)
			events = ~0u;
		for (struct nlmsghdr *h = batch; nlmsg_ok(h, n); h = nlmsg_next(h, &n))
			events |= event_of(h->nlmsg_type);
	}
	return events;
}
