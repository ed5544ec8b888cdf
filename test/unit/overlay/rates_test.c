/* The limits at a container's link, made low. test/debian13/guest runs these. */
#include "unit/overlay/nets.h"

#include "base/clock.h"
#include "base/fd.h"
#include "os/machine.h"
#include "os/net/netns.h"

#include <stdlib.h>
#include <sys/socket.h>

#define RATE 50
#define SENT (6 * RATE)

static int sink, flooder, neighbour;

static void begin(struct link_rates rates)
{
	struct overlay_network net = network("one", "172.17.0.0/16");
	struct sockaddr_in at = sa(OUTSIDE, 9);

	if (!getenv("OWN_MACHINE"))
		SKIP("floods are for the machine of test/run debian13");
	setup();
	net.rates = rates;
	REQUIRE_OK(overlay_network_ensure(o, &net, &e), e);
	flooder = container("one", "172.17.0.2/16");
	neighbour = container("one", "172.17.0.3/16");
	sink = netns_socket(outside, AF_INET, SOCK_DGRAM, 0, &e);
	REQUIRE(bind(sink, (struct sockaddr *)&at, sizeof at) == 0);
}

/* How many of `count` packets arrive. */
static int send_from(int ns, int count, bool one_flow)
{
	struct sockaddr_in to = sa(OUTSIDE, 9);
	auto_fd s = -1;
	int arrived = 0;

	for (int i = 0; i < count; i++) {
		if (s < 0 || !one_flow) {
			fd_close(&s);
			s = netns_socket(ns, AF_INET, SOCK_DGRAM, 0, &e);
		}
		sendto(s, "x", 1, 0, (struct sockaddr *)&to, sizeof to);
		while (recv(sink, &(char){ 0 }, 1, MSG_DONTWAIT) == 1)
			arrived++;
	}
	return arrived;
}

static int most_allowed(int64_t since_ms)
{
	return RATE + 1 + (int)(RATE * (clock_mono_ms() - since_ms) / 1000);
}

TEST(a_container_that_opens_too_many_connections_slows_only_itself)
{
	int64_t began_ms;
	int arrived;

	begin((struct link_rates){ .connections = RATE });
	began_ms = clock_mono_ms();
	arrived = send_from(flooder, SENT, false);
	CHECK(arrived >= RATE - 1 && arrived <= most_allowed(began_ms) + 5 && arrived < SENT / 2);
	CHECK(machine_flows() <= arrived + 5);
	CHECK_INT(send_from(neighbour, RATE / 2, false), RATE / 2);
	CHECK_INT(send_from(neighbour, SENT, true), SENT);
}

TEST(a_container_that_sends_too_many_packets_slows_only_itself)
{
	int64_t began_ms;
	int arrived;

	begin((struct link_rates){ .packets = RATE });
	began_ms = clock_mono_ms();
	arrived = send_from(flooder, SENT, true);
	CHECK(arrived >= RATE - 5 && arrived <= most_allowed(began_ms) && arrived < SENT / 2);
	CHECK_INT(send_from(neighbour, RATE / 2, true), RATE / 2);
}
