#include "overlay/unplug.h"

#include "base/fd.h"
#include "os/net/netlink.h"
#include "os/net/netns.h"

#include <fcntl.h>

#define LINKS_MAX 32 /* each takes a grace period of RCU, and NET_ADMIN may have made thousands */

static bool has_no_socket(int netns)
{
	static const char none[] = "sockets: used 0\n";
	char text[sizeof none] = "";
	auto_fd fd = -1;
	struct err e;
	int back = netns_enter(netns, &e);

	if (back < 0)
		return false;
	fd = open("/proc/thread-self/net/sockstat", O_RDONLY | O_CLOEXEC);
	netns_leave(back);
	return fd >= 0 && read(fd, text, sizeof text - 1) > 0 && strcmp(text, none) == 0;
}

/* All links, for with NET_ADMIN a container may have given ours any name. */
bool overlay_unplug(int netns)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct link_infos links;
	struct err e;

	if (!has_no_socket(netns) || netlink_open(&nl, netns, &e) ||
	    link_list(&nl, &a, &links, &e) || links.n > LINKS_MAX)
		return false;
	for (size_t i = 0; i < links.n; i++)
		if (links.v[i].up && links.v[i].index != 1)
			link_set_down(&nl, links.v[i].index);
	return netlink_commit(&nl, &e) == 0;
}
