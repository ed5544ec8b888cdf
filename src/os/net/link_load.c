#include "os/net/link_load.h"

#include "os/net/nlmsg.h"

#include <linux/ethtool.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>

static bool ethtool(const struct netlink *nl, const char *name, void *command)
{
	struct ifreq request = { .ifr_data = command };

	snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
	return ioctl(netlink_fd(nl), SIOCETHTOOL, &request) == 0;
}

uint32_t link_speed(const struct netlink *nl, const char *name)
{
	struct ethtool_drvinfo driver = { .cmd = ETHTOOL_GDRVINFO };
	struct ethtool_cmd settings = { .cmd = ETHTOOL_GSET };
	uint32_t speed;

	if (!ethtool(nl, name, &driver) || !*driver.bus_info ||
	    strcmp(driver.bus_info, "N/A") == 0 || strcmp(driver.driver, "tun") == 0 ||
	    !ethtool(nl, name, &settings))
		return 0;
	speed = ethtool_cmd_speed(&settings);
	return speed == (uint32_t)SPEED_UNKNOWN ? 0 : speed;
}

static void read_sent(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *a = nlmsg_find_attr(h, sizeof(struct if_stats_msg), IFLA_STATS_LINK_64);
	struct rtnl_link_stats64 stats = { 0 };

	nla_memcpy(&stats, a, sizeof stats);
	*(uint64_t *)ctx = stats.tx_bytes;
}

int link_sent_bytes(struct netlink *nl, int index, uint64_t *out, struct err *e)
{
	struct if_stats_msg h = { .ifindex = (uint32_t)index,
		                  .filter_mask = IFLA_STATS_FILTER_BIT(IFLA_STATS_LINK_64) };

	netlink_request(nl, RTM_GETSTATS, 0, &h, sizeof h, "read the counters of link %d", index);
	return netlink_ask(nl, read_sent, out, e);
}
