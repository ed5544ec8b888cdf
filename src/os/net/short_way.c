#include "os/net/short_way.h"

#include "base/clock.h"
#include "base/fd.h"
#include "os/bpf.h"
#include "os/net/conntrack_add.h"

#include <arpa/inet.h>
#include <string.h>
#include <time.h>

#define SLOTS            32768
#define TICK_SHIFT       20 /* from nanoseconds of CLOCK_MONOTONIC */
#define TICKS_PER_SECOND 954
#define PATIENCE_TICKS   (TICKS_PER_SECOND / 2)

/* The server as one end of the connection knows it. */
struct side {
	uint32_t link, macs[3];
	uint8_t address[4];
	uint16_t port, flags;
};

/* A slot of the table. Times are ticks, and ports are in network byte order. */
struct slot {
	int64_t expires;
	int64_t limit; /* if set, it is not translated and goes over to conntrack by itself */
	int64_t asked; /* since when the server owes an acknowledgement; 0: it does not */
	uint32_t zone;
	uint8_t client[4];
	uint16_t client_port, generation;
	uint8_t state, unused;
	uint8_t sent_fin[2];
	struct side outside, inside;
	uint32_t sequence_numbers[3];
};
_Static_assert(sizeof(struct slot) == 104, "the layout is that of release 0.5.0");

enum { SYN_SENT, ANSWERED }; /* slot.state; any other is established */

static int64_t ticks_now(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (t.tv_sec * NS_PER_SECOND + t.tv_nsec) >> TICK_SHIFT;
}

static uint8_t tcp_state(const struct slot *s)
{
	if (s->expires <= ticks_now())
		return TCP_CONNTRACK_TIME_WAIT;
	if (s->state == SYN_SENT)
		return TCP_CONNTRACK_SYN_SENT;
	if (s->state == ANSWERED)
		return TCP_CONNTRACK_SYN_RECV;
	if (s->sent_fin[0] && s->sent_fin[1])
		return TCP_CONNTRACK_LAST_ACK;
	if (s->sent_fin[0] || s->sent_fin[1])
		return TCP_CONNTRACK_FIN_WAIT;
	return TCP_CONNTRACK_ESTABLISHED;
}

static struct conntrack_end end_of(const uint8_t address[4], uint16_t port)
{
	struct conntrack_end end = { .ip.family = 4, .port = ntohs(port) };

	memcpy(end.ip.b, address, 4);
	return end;
}

/* While a server is silent, its client's packets go by conntrack already, and may belong to a newer
 * connection with the same ports. */
static int track(int netns, const struct slot *s, struct err *e)
{
	int64_t now = ticks_now(), left = s->expires > now ? s->expires - now : 0;
	struct conntrack_tcp c = {
		.client = end_of(s->client, s->client_port),
		.entrance = end_of(s->outside.address, s->outside.port),
		.server = end_of(s->inside.address, s->inside.port),
		.state = tcp_state(s),
		.timeout_s = (uint32_t)(left / TICKS_PER_SECOND + 1),
		.yields = s->asked && now > s->asked + PATIENCE_TICKS,
	};

	return conntrack_add_tcp(netns, &c, e);
}

/* The programs forward by the slot until conntrack is ready, so the connection may move on
 * meanwhile. Without its zone, the slot matches no packet. */
static int move_slot(int table, uint32_t index, struct slot *s, int netns, struct err *e)
{
	uint8_t tracked;

	do {
		tracked = tcp_state(s);
		if (track(netns, s, e) || bpf_map_get(table, &index, s, e))
			return -1;
	} while (tcp_state(s) > tracked);
	s->zone = 0;
	return bpf_map_set(table, &index, s, e);
}

int short_way_hand_over(struct short_way_ids ids, short_way_netns_fn *netns_of, void *ctx,
                        struct err *e)
{
	auto_fd open_zones = bpf_map_reopen(ids.rules, "triton_rules_1");
	auto_fd table = bpf_map_reopen(ids.connections, "triton_conns_1");
	bool failed = false;
	int moved = 0;

	if (open_zones < 0 || table < 0)
		return 0;
	if (bpf_map_clear(open_zones, e))
		return -1;
	for (uint32_t index = 0; index < SLOTS; index++) {
		struct slot s;
		int netns;

		if (bpf_map_get(table, &index, &s, e))
			return -1;
		netns = s.limit || s.expires <= ticks_now() ? -1 : netns_of(ctx, s.zone);
		if (netns < 0)
			continue;
		failed |= move_slot(table, index, &s, netns, e) != 0;
		moved++;
	}
	return failed ? -1 : moved;
}
