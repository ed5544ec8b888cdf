/* A new node role replaces the tables before it has read the state, which can take long. */
#include "unit/overlay/nets.h"

#include "base/fd.h"
#include "os/net/netns.h"
#include "overlay/door_source.h"
#include "overlay/own.h"
#include "overlay/rules.h"

#include <fcntl.h>
#include <stdio.h>

static const char *const node_sets[] = { RULES_PORTS_ANY,   RULES_NODES,
	                                 RULES_PEERS,       RULES_GROUPED,
	                                 RULES_GROUP_VNIS,  DOOR_SOURCE_OWNERS,
	                                 DOOR_SOURCE_OWNED, NULL };
static const char *const network_sets[] = { RULES_NET_PORTS, RULES_OWN, RULES_OWN_ALL, NULL };

static void check_filled(int netns, const char *const *sets)
{
	auto_arena a = ARENA_INIT;
	auto_nft t = NFT_INIT;
	struct nft_pairs found;

	REQUIRE_OK(nft_open(&t, netns, &e), e);
	nft_table_use(&t, NFT_IPV4, "triton");
	for (; *sets; sets++) {
		REQUIRE_OK(nft_list(&t, &a, *sets, &found, &e), e);
		if (found.n != 1)
			test_failed(__FILE__, __LINE__, "%s has %zu elements", *sets, found.n);
	}
}

static void open_with_network(void)
{
	struct overlay_network n = network("one", "172.17.0.0/16");

	overlay_close(o);
	REQUIRE((o = open_at("/1", ip(NODE))));
	snprintf(n.owner, sizeof n.owner, "alice");
	REQUIRE_OK(overlay_network_ensure(o, &n, &e), e);
}

static void fill_sets(void)
{
	const struct overlay_node_ip worker = { .ip = ip(OUTSIDE), .peer = true, .group = 2 };
	const struct overlay_group_vni vni = { .group = 2, .vni = 77 };
	const struct overlay_port published = port("one", "", 8080, "172.17.0.2", 80);
	const struct overlay_own own = { .network = STR("one"),
		                         .ip = ip("192.0.2.100"),
		                         .via = ip("172.17.0.2"),
		                         .all_open = true };

	container("one", "172.17.0.2/16");
	REQUIRE_OK(overlay_nodes_set(o, &worker, 1, &vni, 1, &e), e);
	REQUIRE_OK(overlay_ports_set(o, &published, 1, &e), e);
	REQUIRE_OK(overlay_own_set(o, &own, 1, false, &e), e);
}

TEST(no_set_loses_an_element)
{
	auto_arena a = ARENA_INIT;
	auto_fd dir = -1, net = -1;

	setup();
	open_with_network();
	fill_sets();
	dir = open(arena_printf(&a, "%s/1/netns", test_dir()).p, O_RDONLY | O_DIRECTORY);
	net = netns_open(dir, "one", &e);
	REQUIRE_OK(net, e);
	check_filled(node, node_sets);
	check_filled(net, network_sets);
	open_with_network();
	check_filled(node, node_sets);
	check_filled(net, network_sets);
}
