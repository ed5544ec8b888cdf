/* Which segments get a reset. NAT leaves alone what conntrack finds invalid, as it does the ACK
 * after a late reset of the port's previous connection. Here it is a FIN without a connection. */
#include "unit/overlay/connections.h"

#include "base/fd.h"
#include "os/net/netns.h"
#include "overlay/balance.h"

#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#define INVALID (TH_FIN | TH_ACK)

static uint16_t checksum(struct in_addr from, struct in_addr to, const struct tcphdr *segment)
{
	uint16_t words[6 + sizeof *segment / 2] = { [4] = htons(IPPROTO_TCP),
		                                    htons(sizeof *segment) };
	uint32_t sum = 0;

	memcpy(words, &from, sizeof from);
	memcpy(words + 2, &to, sizeof to);
	memcpy(words + 6, segment, sizeof *segment);
	for (size_t i = 0; i < sizeof words / sizeof *words; i++)
		sum += words[i];
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

static int raw_tcp(int ns)
{
	int back = netns_enter(ns, &e), fd;

	REQUIRE_OK(back, e);
	fd = socket(AF_INET, SOCK_RAW, IPPROTO_TCP);
	netns_leave(back);
	return fd;
}

static bool is_reset(int ns, const char *address, uint16_t port, uint8_t flags)
{
	static uint16_t next_port = 20000;
	struct sockaddr_in to = sa(address, port), from = { 0 };
	struct tcphdr segment = { .th_sport = htons(next_port++),
		                  .th_dport = to.sin_port,
		                  .th_off = sizeof segment / 4,
		                  .th_flags = flags };
	auto_fd fd = raw_tcp(ns);
	struct {
		char ip_header[20];
		struct tcphdr tcp;
	} answer;

	REQUIRE(connect(fd, (struct sockaddr *)&to, sizeof to) == 0);
	REQUIRE(getsockname(fd, (struct sockaddr *)&from, &(socklen_t){ sizeof from }) == 0);
	segment.th_sum = checksum(from.sin_addr, to.sin_addr, &segment);
	REQUIRE(send(fd, &segment, sizeof segment, 0) == sizeof segment);
	while (poll(&(struct pollfd){ fd, POLLIN, 0 }, 1, flags == INVALID ? 500 : 10000) == 1)
		if (recv(fd, &answer, sizeof answer, 0) == sizeof answer &&
		    answer.tcp.th_dport == segment.th_sport)
			return answer.tcp.th_flags & TH_RST;
	return false;
}

TEST(an_invalid_segment_resets_no_connection_to_a_published_port)
{
	int container;

	setup();
	container = published_container();
	CHECK(is_reset(outside, NODE, 8080, TH_SYN)); /* nothing listens */
	CHECK(!is_reset(outside, NODE, 8080, INVALID));
	CHECK(!is_reset(container, "172.17.0.1", 8080, INVALID));
	CHECK(is_reset(outside, NODE, 8081, INVALID)); /* the host's own ports are its affair */
}

TEST(an_invalid_segment_resets_no_connection_to_a_service)
{
	struct balanced service = { .ip = ip("172.17.0.9"), .family = 4 };
	int container;

	setup();
	container = published_container();
	REQUIRE_OK(overlay_balance_set(o, STR("one"), &(struct balanced_list){ &service, 1 }, false,
	                               &e),
	           e);
	CHECK(is_reset(container, "172.17.0.9", 80, TH_SYN)); /* it has no task */
	CHECK(!is_reset(container, "172.17.0.9", 80, INVALID));
}
