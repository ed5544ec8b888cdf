#include "node/network/link_shares.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "node/network/remotes.h"
#include "os/net/link_load.h"
#include "overlay/fast_path.h"
#include "overlay/lan.h"
#include "overlay/link_shares.h"

#include <sys/param.h>

#define SAMPLE_MS          1000
#define SEARCH_MS          30000
#define SEARCH_MS_PER_LINK 400 /* each network has an uplink, and listing them takes time */
#define LINKS_MAX          32
#define BYTES_PER_MBIT     125000

static struct {
	struct node_role *node;
	struct loop_timer timer;
	struct netlink nl;
	int64_t peer_mbit, searched_ms;
	int64_t seen; /* links of all kinds, at that time */
	struct watched {
		struct shared_link link;
		char name[16];
		bool refused; /* and the log says so */
	} v[LINKS_MAX];
	size_t n;
} links;

static int peer_link(struct arena *a)
{
	struct addr_infos addrs;
	struct ip peer;

	if (!address_ip(links.node->address, &peer) || addr_list(&links.nl, a, &addrs, NULL))
		return 0;
	return link_with_address(&addrs, peer);
}

static uint64_t rate_of(const struct link_info *l, int peer)
{
	if (l->index == peer && links.peer_mbit > 0)
		return (uint64_t)links.peer_mbit * BYTES_PER_MBIT;
	return plan_is_uplink(l->name) ? 0
	                               : (uint64_t)link_speed(&links.nl, l->name) * BYTES_PER_MBIT;
}

/* Takes it out of the list if it is there with this rate. */
static struct watched take_or_begin(const struct link_info *l, uint64_t rate)
{
	struct watched w = { .link = { .index = l->index, .rate = rate } };

	for (size_t i = 0; i < links.n; i++)
		if (links.v[i].link.index == l->index && links.v[i].link.rate == rate) {
			w = links.v[i];
			links.v[i] = links.v[--links.n];
			return w;
		}
	memcpy(w.name, l->name, sizeof w.name);
	return w;
}

/* Links come, go and change their speed. */
static void search(void)
{
	struct watched found[LINKS_MAX];
	auto_arena a = ARENA_INIT;
	int peer = peer_link(&a);
	struct link_infos all;
	size_t count = 0;

	if (link_list(&links.nl, &a, &all, NULL))
		return;
	links.seen = (int64_t)all.n;
	for (size_t i = 0; i < all.n && count < LINKS_MAX; i++) {
		uint64_t rate = rate_of(&all.v[i], peer);

		if (rate)
			found[count++] = take_or_begin(&all.v[i], rate);
	}
	for (size_t i = 0; i < links.n; i++)
		shared_link_reset(&links.v[i].link, &links.nl);
	memcpy(links.v, found, count * sizeof *found);
	links.n = count;
}

DEFINE_LIST(senders, struct link_sender);

/* A container's weight is divided among its networks, or joining more would raise it. */
static void add_senders(struct arena *a, struct senders *all, const struct container *c)
{
	for (size_t i = 0; i < c->endpoints.n; i++) {
		const struct endpoint_settings *ep = &c->endpoints.v[i];
		int64_t weight = c->resources.cpu_shares / (int64_t)c->endpoints.n;
		struct mac mac;

		if (!mac_parse(ep->mac, &mac))
			continue;
		ARENA_APPEND(a, all,
		             (struct link_sender){ fast_path_sender(ep->network_id, mac),
		                                   weight > 0 ? weight : 1 });
	}
}

static void divide(struct watched *w)
{
	auto_arena a = ARENA_INIT;
	struct senders all = { 0 };
	bool was_divided = w->link.divided;
	struct err e;
	const struct local *l;

	for (size_t at = 0; (l = map_next_value(&links.node->locals, &at));)
		if (l->phase == RUNNING)
			add_senders(&a, &all, &l->rec);
	if (shared_link_divide(&w->link, &links.nl, all.v, all.n, &e)) {
		if (!w->refused)
			log_failed("a busy link cannot be divided among containers", &e,
			           L("link", w->name));
		w->refused = true;
	} else if (!was_divided) {
		log_info("a busy link is divided among containers", L("link", w->name));
	}
}

static void on_timer(struct loop_timer *t)
{
	int64_t now = clock_mono_ms();
	uint64_t sent;

	if (!links.searched_ms ||
	    now - links.searched_ms >= MAX(SEARCH_MS, links.seen * SEARCH_MS_PER_LINK)) {
		links.searched_ms = now;
		netlink_close(&links.nl); /* a request that failed may have spoiled it */
		if (netlink_open(&links.nl, -1, NULL) == 0)
			search();
	}
	for (struct watched *w = links.v; links.nl.sock && w < links.v + links.n; w++) {
		if (link_sent_bytes(&links.nl, w->link.index, &sent, NULL))
			continue;
		if (shared_link_sample(&w->link, sent, now))
			divide(w);
		else if (w->link.divided)
			shared_link_reset(&w->link, &links.nl);
	}
	loop_after(&links.node->loop, t, links.n ? SAMPLE_MS : SEARCH_MS);
}

/* An earlier process may have had another speed, and its shares would hold the link to that. */
static void reset_all(void)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct link_infos all;

	if (netlink_open(&nl, -1, NULL) || link_list(&nl, &a, &all, NULL))
		return;
	for (size_t i = 0; i < all.n; i++)
		if (!plan_is_uplink(all.v[i].name))
			shared_link_reset(&(struct shared_link){ .index = all.v[i].index }, &nl);
}

void link_shares_open(struct node_role *n, int64_t peer_mbit)
{
	links.node = n;
	links.peer_mbit = peer_mbit;
	links.timer.fire = on_timer;
	reset_all();
	if (peer_mbit >= 0)
		loop_after(&n->loop, &links.timer, 0);
}
