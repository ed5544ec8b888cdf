#include "role/watchdog_addresses.h"

#include "base/clock.h"
#include "base/fd.h"
#include "os/net/arp.h"

#define PROBE_MS 3000

struct guarded {
	struct ip ip[2];
	int64_t epoch;
	bool lost, contested;
};

static struct str key_of(const struct ip *ip)
{
	return str_make(ip, sizeof *ip);
}

static int link_of(const struct address_watch *w, const struct ip *ip)
{
	return (int)map_count(&w->held, key_of(ip));
}

static void listen_to_lan(struct address_watch *w, const struct map *by_ip)
{
	auto_arena a = ARENA_INIT;
	struct arp_events heard = arp_reader_read(&w->reader, &a, w->arp);

	for (size_t i = 0; i < heard.n; i++) {
		struct arp_event ev = heard.v[i];
		struct guarded *g = map_get(by_ip, key_of(&ev.ip));

		if (g && ev.kind == ARP_CLAIM && ev.link == link_of(w, g->ip)) {
			g->lost |= ev.epoch > g->epoch;
			g->contested |= ev.epoch < g->epoch;
		}
	}
}

/* Without the route, this node's other containers reach the new holder too. */
static void give_up(struct address_watch *w, struct netlink *nl, const struct guarded *g)
{
	for (int f = 0; f < 2 && g->ip[f].family; f++) {
		neigh_proxy_del(nl, link_of(w, &g->ip[0]), g->ip[f]);
		route_del(nl, &(struct route){ .to = host_prefix(g->ip[f]) });
	}
	map_del(&w->held, key_of(g->ip));
}

/* A probe changes no neighbour's cache, but makes a newer holder announce itself. */
static void defend(struct address_watch *w, struct netlink *nl, const struct guarded *g)
{
	struct link_info link;
	struct err ignored;
	char name[16];

	if (!link_name(nl, link_of(w, g->ip), name) || link_find(nl, name, &link, &ignored) != 1)
		return;
	arp_probe(w->arp, &link, g->ip[0], g->epoch);
	for (int f = 0; f < 2 && link_of(w, &g->ip[f]); f++) {
		neigh_proxy_add(nl, link.index, g->ip[f]); /* a loss of carrier drops it */
		if (g->contested)
			arp_announce(w->arp, &link, g->ip[f], g->epoch);
	}
}

static int note_held(struct address_watch *w, struct netlink *nl, struct arena *a, struct err *e)
{
	struct neigh_infos proxies;

	if (w->arp < 0)
		w->arp = arp_open(e);
	if (netlink_open(nl, -1, e) || neigh_proxy_list(nl, a, &proxies, e))
		return -1;
	for (size_t i = 0; i < proxies.n; i++)
		map_count_set(&w->held, key_of(&proxies.v[i].ip), (size_t)proxies.v[i].index);
	return 0;
}

void address_watch_run(struct address_watch *w, const struct watchlist *list, const bool *running)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct guarded *all = arena_new_n(&a, struct guarded, list->containers.n);
	bool probe = clock_mono_ms() >= w->probe_ms, ready;
	struct map by_ip = { 0 };
	struct err ignored;

	for (size_t i = 0; i < list->containers.n; i++) {
		const struct watched *c = &list->containers.v[i];

		all[i] = (struct guarded){ .epoch = c->epoch, .lost = !running[i] };
		if (c->ip6.n)
			ip_parse(c->ip6, &all[i].ip[1]);
		if (ip_parse(c->ip, all[i].ip))
			map_put(&by_ip, key_of(all[i].ip), &all[i]);
	}
	ready = by_ip.n && note_held(w, &nl, &a, &ignored) == 0;
	listen_to_lan(w, &by_ip);
	map_release(&by_ip);
	for (size_t i = 0; ready && i < list->containers.n; i++) {
		if (!link_of(w, all[i].ip))
			continue;
		if (all[i].lost)
			give_up(w, &nl, &all[i]);
		else if (probe || all[i].contested)
			defend(w, &nl, &all[i]);
		netlink_commit(&nl, &ignored);
	}
	if (probe)
		w->probe_ms = clock_mono_ms() + PROBE_MS;
}

void address_watch_stop(struct address_watch *w)
{
	arp_reader_stop(&w->reader);
	fd_close(&w->arp);
	map_release(&w->held);
}
