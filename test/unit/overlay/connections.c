#include "unit/overlay/connections.h"

#include "base/fd.h"
#include "os/net/netlink.h"
#include "os/net/netns.h"
#include "overlay/own.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

int namespace_of(const char *network)
{
	char path[400];

	snprintf(path, sizeof path, "%s/netns/%s", test_dir(), network);
	return open(path, O_RDONLY | O_CLOEXEC);
}

struct connection connect_to(int ns, const char *address, uint16_t port, int listener)
{
	struct sockaddr_in to = sa(address, port);
	struct connection c = { .client = netns_socket(ns, AF_INET, SOCK_STREAM, 0, &e) };

	REQUIRE(connect(c.client, (struct sockaddr *)&to, sizeof to) == 0);
	REQUIRE(poll(&(struct pollfd){ listener, POLLIN, 0 }, 1, 2000) == 1);
	c.server = accept(listener, NULL, NULL);
	return c;
}

bool arrives(int from, int to, int timeout_ms)
{
	char text[100];

	return write(from, "hello", 5) == 5 &&
	       poll(&(struct pollfd){ to, POLLIN, 0 }, 1, timeout_ms) == 1 &&
	       read(to, text, sizeof text) == 5;
}

void talk(struct connection c)
{
	for (int i = 0; i < ROUNDS; i++)
		REQUIRE(arrives(c.client, c.server, 2000) && arrives(c.server, c.client, 2000));
}

void reset(int from, int to)
{
	int error = 0;

	setsockopt(from, SOL_SOCKET, SO_LINGER, &(struct linger){ 1, 0 }, sizeof(struct linger));
	close(from);
	REQUIRE(poll(&(struct pollfd){ to, POLLRDHUP, 0 }, 1, 5000) == 1);
	getsockopt(to, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){ sizeof error });
	CHECK_INT(error, ECONNRESET);
}

long figure(int ns, const char *file, const char *word, int column)
{
	int back = netns_enter(ns, &e);
	FILE *f = fopen(file, "re");
	char line[1000], *p = NULL;
	long value = -1;

	while (fgets(line, sizeof line, f))
		if (strstr(line, word))
			for (int i = (p = strchr(line, ':') + 1, 0); i <= column; i++)
				value = strtol(p, &p, 10);
	fclose(f);
	netns_leave(back);
	return value;
}

long routed(int ns)
{
	return figure(ns, "/proc/thread-self/net/snmp", "Ip: 1", 5); /* ForwDatagrams */
}

void use_real_checksums(int ns, const char *link)
{
	static const uint32_t features[] = { ETHTOOL_STXCSUM, ETHTOOL_SRXCSUM };
	auto_fd s = netns_socket(ns, AF_INET, SOCK_DGRAM, 0, &e);

	for (size_t i = 0; i < 2; i++) {
		struct ethtool_value off = { .cmd = features[i] };
		struct ifreq request = { .ifr_data = (void *)&off };

		snprintf(request.ifr_name, sizeof request.ifr_name, "%s", link);
		REQUIRE(ioctl(s, SIOCETHTOOL, &request) == 0);
	}
}

int published_container(void)
{
	struct overlay_port p = port("one", "", 8080, "172.17.0.2", 80);
	int ns;

	ensure("one", "172.17.0.0/16");
	ns = container("one", "172.17.0.2/16");
	REQUIRE_OK(overlay_ports_set(o, &p, 1, &e), e);
	return ns;
}

int own_container(void)
{
	struct overlay_endpoint ep = endpoint("one", "172.17.0.2/16");
	struct overlay_own own = {
		.network = STR("one"), .ip = ip(OWN), .via = ep.ip.ip, .all_open = true
	};
	auto_netlink nl = NETLINK_INIT;
	int a;

	ensure("one", "172.17.0.0/16");
	ep.own[0] = own.ip;
	a = netns_new(&e);
	REQUIRE_OK(overlay_attach(o, &ep, a, &e), e);
	REQUIRE_OK(overlay_own_set(o, &own, 1, false, &e), e);
	REQUIRE_OK(netlink_open(&nl, outside, &e), e);
	route_add(&nl, link_index(&nl, "wire"), host_prefix(own.ip), ip(NODE));
	REQUIRE_OK(netlink_commit(&nl, &e), e);
	return a;
}

void route_by(int ns, const char *gateway)
{
	auto_netlink nl = NETLINK_INIT;

	REQUIRE_OK(netlink_open(&nl, ns, &e), e);
	route_add_default(&nl, link_index(&nl, "wire"), ip(gateway));
	REQUIRE_OK(netlink_commit(&nl, &e), e);
}

void set_mtu(int ns, int mtu)
{
	auto_netlink nl = NETLINK_INIT;

	REQUIRE_OK(netlink_open(&nl, ns, &e), e);
	link_set_mtu(&nl, link_index(&nl, "wire"), mtu);
	REQUIRE_OK(netlink_commit(&nl, &e), e);
}

struct overlay_remote remote(const char *address, const char *at, bool relay)
{
	struct overlay_remote r = { ip(address), mac_of_ip(ip(address)), ip(at), relay, "" };

	snprintf(r.owner, sizeof r.owner, "%s", address);
	return r;
}

struct member join(int which)
{
	static const struct {
		const char *dir, *node, *self, *container, *with_prefix;
	} members[] = { { "/1", NODE, "172.17.0.251", "172.17.0.2", "172.17.0.2/16" },
		        { "/2", OUTSIDE, "172.17.0.252", "172.17.0.3", "172.17.0.3/16" } };
	const char *other = members[!which].node;
	struct overlay_remote remotes[] = { remote(members[!which].self, other, true),
		                            remote(members[!which].container, other, false) };
	struct overlay_node_ip peer = { .ip = ip(other), .peer = true };
	struct overlay_network n = network("one", "172.17.0.0/16");
	int back = netns_enter(which ? outside : node, &e);
	auto_arena a = ARENA_INIT;
	struct member m;

	REQUIRE((o = m.overlay = open_at(members[which].dir, ip(members[which].node))));
	n.vni = 77;
	n.self = ip(members[which].self);
	if (overlay_network_ensure(o, &n, &e) && e.code == EOPNOTSUPP)
		SKIP("the kernel has no VXLAN");
	REQUIRE_OK(overlay_remotes_set(o, n.id, remotes, 2, &e), e);
	REQUIRE_OK(overlay_nodes_set(o, &peer, 1, NULL, 0, &e), e);
	m.container = container("one", members[which].with_prefix);
	m.network = open(arena_printf(&a, "%s%s/netns/one", test_dir(), members[which].dir).p,
	                 O_RDONLY | O_CLOEXEC);
	netns_leave(back);
	return m;
}
