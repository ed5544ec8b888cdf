#include "overlay/leaf.h"

#include "overlay/unplug.h"
#include "unit/overlay/nets.h"

#include <stdio.h>
#include <unistd.h>

enum { ON_BRIDGE, ON_LEAF, ON_SAME_LEAF, ON_OTHER_LEAF, PLACES };

static const char *const addresses[PLACES] = { "10.9.0.2", "10.9.0.3", "10.9.0.4", "10.9.0.5" };
static int ns[PLACES], listeners[PLACES];

static void choose(size_t containers)
{
	REQUIRE_OK(overlay_bridge_choose(o, STR("one"), containers, &e), e);
}

static void attach(int place)
{
	char address[32];

	snprintf(address, sizeof address, "%s/24", addresses[place]);
	ns[place] = container("one", address);
	listeners[place] = serve(ns[place], "0.0.0.0", 80);
}

static void populate(bool isolated)
{
	struct overlay_network n = network("one", "10.9.0.0/24");

	setup();
	n.isolated = isolated;
	REQUIRE_OK(overlay_network_ensure(o, &n, &e), e);
	for (int i = 0; i < PLACES; i++) {
		if (i != ON_SAME_LEAF)
			choose(LEAF_AFTER + (size_t)i);
		attach(i);
	}
}

static void check_all_meet(void)
{
	char seen[IP_TEXT_MAX];

	for (int from = 0; from < PLACES; from++)
		for (int to = 0; to < PLACES; to++) {
			CHECK_INT(reach(ns[from], addresses[to], 80, listeners[to], seen), 0);
			CHECK_STR(str_of(seen), addresses[from]);
		}
}

/* An ARP reply in the name of `sender`. */
static bool frame_passes(int from, int to, int sender)
{
	struct ip source = ip(addresses[sender]);
	uint8_t body[28] = { 0, 1, 8, 0, 6, 4, 0, 2 };
	struct mac mac = mac_of_ip(source), target = mac_of_ip(ip(addresses[to]));

	memcpy(body + 8, mac.b, 6);
	memcpy(body + 14, source.b, 4);
	return passes(raw(ns[from], 3), raw(ns[to], 3), target.b, mac, 0x0806, body, sizeof body);
}

TEST(containers_on_leaves_are_on_one_network)
{
	struct overlay_port published;

	populate(false);
	check_all_meet();
	CHECK_INT(reach(ns[ON_LEAF], OUTSIDE, 443, serve(outside, OUTSIDE, 443), NULL), 0);
	published = port("one", "", 8080, addresses[ON_LEAF], 80);
	REQUIRE_OK(overlay_ports_set(o, &published, 1, &e), e);
	CHECK_INT(reach(outside, NODE, 8080, listeners[ON_LEAF], NULL), 0);
	REQUIRE_OK(overlay_sync(o, &e), e);
	check_all_meet();
}

TEST(an_address_moves_between_bridges)
{
	populate(false);
	check_all_meet();
	for (size_t containers = LEAF_AFTER + 1; containers >= LEAF_AFTER; containers--) {
		REQUIRE_OK(overlay_detach("eth0", ns[ON_LEAF], &e), e);
		choose(containers);
		attach(ON_LEAF);
		check_all_meet();
	}
}

/* The namespaces stay, as those of a crowded node's stopped containers do. */
TEST(an_unplugged_namespace_leaves_its_address_to_another)
{
	populate(false);
	for (size_t containers = LEAF_AFTER + 1; containers >= LEAF_AFTER; containers--) {
		int old = container("one", "10.9.0.9/24"), listener = serve(old, "0.0.0.0", 80);
		int tries = 0;

		CHECK(!overlay_unplug(old)); /* it has a socket */
		CHECK_INT(overlay_attached("eth0", mac_of_ip(ip("10.9.0.9")), old, &e),
		          ATTACHED_UP);
		close(listener);
		while (!overlay_unplug(old) &&
		       ++tries < 1000) /* netlink's go after a grace period */
			usleep(10000);
		CHECK_INT(overlay_attached("eth0", mac_of_ip(ip("10.9.0.9")), old, &e),
		          ATTACHED_DOWN);
		choose(containers);
	}
	listeners[0] = serve(container("one", "10.9.0.9/24"), "0.0.0.0", 80);
	for (int from = 0; from < PLACES; from++)
		CHECK_INT(reach(ns[from], "10.9.0.9", 80, listeners[0], NULL), 0);
}

TEST(a_leaf_checks_senders)
{
	populate(false);
	CHECK(frame_passes(ON_LEAF, ON_BRIDGE, ON_LEAF));
	CHECK(!frame_passes(ON_LEAF, ON_BRIDGE, ON_SAME_LEAF));
	CHECK(!frame_passes(ON_LEAF, ON_SAME_LEAF, ON_BRIDGE));
}

/* Only br0 knows that the network is isolated, so this shows that all frames pass there. */
TEST(neighbours_on_a_leaf_are_subject_to_the_bridge)
{
	populate(true);
	for (int to = 0; to < PLACES; to++)
		CHECK(to == ON_LEAF || !frame_passes(ON_LEAF, to, ON_LEAF));
	CHECK_INT(reach(ns[ON_LEAF], OUTSIDE, 443, serve(outside, OUTSIDE, 443), NULL), 0);
}
