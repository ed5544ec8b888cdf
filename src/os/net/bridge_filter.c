#include "os/net/bridge_filter.h"

#include "os/net/netns.h"
#include "os/net/nlmsg.h"
#include "os/subprocess.h"

#include <errno.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <unistd.h>

static bool present(void)
{
	return access("/proc/sys/net/bridge/bridge-nf-call-iptables", F_OK) == 0;
}

/* No netlink request makes the kernel load this module by itself. */
int bridge_filter_load(struct err *e)
{
	struct subprocess p = { .argv = ARGV("/sbin/modprobe", "-q", "br_netfilter"),
		                .env = ARGV(NULL) };

	if (present())
		return 0;
	subprocess_wait(subprocess_start(&p, NULL));
	if (present())
		return 1;
	return err_set(e, ENOSYS,
	               "the node's kernel cannot filter between containers; "
	               "an operator must load the module br_netfilter");
}

int bridge_filter_default_off(int netns, struct err *e)
{
	int back = netns_enter(netns, e);
	bool failed;

	if (back < 0)
		return -1;
	failed = netns_sysctl("bridge/bridge-nf-call-iptables", "0", true, e) ||
	         netns_sysctl("bridge/bridge-nf-call-ip6tables", "0", true, e) ||
	         netns_sysctl("bridge/bridge-nf-call-arptables", "0", true, e);
	netns_leave(back);
	return failed ? -1 : 0;
}

int bridge_filter_set(int netns, int bridge_index, bool on, struct err *e)
{
	struct ifinfomsg h = { .ifi_index = bridge_index };
	auto_netlink nl = NETLINK_INIT;
	struct nlattr *info, *data;
	struct nl_msg *m;

	if (netlink_open(&nl, netns, e))
		return -1;
	m = netlink_request(&nl, RTM_NEWLINK, 0, &h, sizeof h, "set filtering of the bridge");
	info = nla_nest_start(m, IFLA_LINKINFO);
	nla_put_string(m, IFLA_INFO_KIND, "bridge");
	data = nla_nest_start(m, IFLA_INFO_DATA);
	nla_put_u8(m, IFLA_BR_NF_CALL_IPTABLES, on);
	nla_put_u8(m, IFLA_BR_NF_CALL_IP6TABLES, on);
	nla_nest_end(m, data);
	nla_nest_end(m, info);
	return netlink_commit(&nl, e);
}
