#include "overlay/short_ways.h"

#include "base/map_values.h"
#include "os/net/host_filter.h"
#include "os/path.h"
#include "overlay/fast_path.h"
#include "overlay/state.h"

#include <string.h>
#include <unistd.h>

#define IDS_FILE   ".short-way" /* in <run dir>/netns: struct short_way_ids */
#define OWN_TABLES "triton"     /* of all instances */

/* --- the maps --- */

static int open_maps(struct overlay *o, struct short_way_ids ids, struct err *e)
{
	if (short_way_open(&o->short_way, ids, e))
		return -1;
	ids = short_way_ids(&o->short_way);
	if (path_write(o->dir, IDS_FILE, str_make(&ids, sizeof ids), 0600, false, e) == 0)
		return 0;
	short_way_close(&o->short_way); /* the next process could not close their zones */
	return -1;
}

/* Without a network the file may be of an earlier boot, and its numbers those of others' maps. */
int short_ways_recover(struct overlay *o, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct short_way_ids ids;
	struct str found;

	if (!o->nnet || path_read(&a, o->dir, IDS_FILE, sizeof ids, &found, NULL) ||
	    found.n != sizeof ids) {
		unlinkat(o->dir, IDS_FILE, 0);
		return 0;
	}
	memcpy(&ids, found.p, sizeof ids);
	return open_maps(o, ids, e);
}

int short_ways_open(struct overlay *o, struct err *e)
{
	return o->short_way.open ? 0 : open_maps(o, (struct short_way_ids){ 0 }, e);
}

void short_ways_close(struct overlay *o)
{
	short_way_rules_release(&o->node_short_way);
	short_way_close(&o->short_way);
}

void short_ways_remove(struct overlay *o)
{
	short_ways_close(o);
	unlinkat(o->dir, IDS_FILE, 0);
}

static void bar(struct short_way_rules *r, const void *ipv4)
{
	map_put(&r->barred, str_make(ipv4, 4), r);
}

/* When a zone closes, its transient connections go over to the ordinary way at once. */
static int become(struct overlay *o, uint32_t zone, struct short_way_rules *has,
                  struct short_way_rules *want, struct err *e)
{
	bool was_open = has->open;
	int rc = short_way_rules_become(&o->short_way, zone, has, want, e);

	return was_open && !has->open ? flow_cache_flush(&o->cache, e) : rc;
}

/* --- a network --- */

struct short_way_zone short_ways_of_network(const struct overlay *o, const struct net *n,
                                            enum short_way_links links)
{
	return (struct short_way_zone){ .maps = &o->short_way,
		                        .zone = fast_path_zone(n->want.id),
		                        .links = links,
		                        .uplink = OVERLAY_UPLINK_INDEX,
		                        .tunnel = OVERLAY_VXLAN_INDEX,
		                        .subnet = n->want.subnet };
}

/* The network's own addresses cannot come from outside: the kernel would drop such a packet. */
static int update_network(struct overlay *o, struct net *n, struct err *e)
{
	struct short_way_rules want = { .open = n->fast && n->unguarded };

	if (want.open) {
		bar(&want, n->uplink_net.b);
		for (struct map_entry it = { 0 }; map_next_entry(&n->own.routes.by_key, &it);)
			if (it.key.n == 4)
				bar(&want, it.key.p);
	}
	return become(o, fast_path_zone(n->want.id), &n->short_way, &want, e);
}

void short_ways_update(struct overlay *o, struct net *n)
{
	update_network(o, n, NULL);
}

int short_ways_guard(struct overlay *o, struct net *n, bool guarded, struct err *e)
{
	n->unguarded = !guarded;
	return update_network(o, n, e);
}

/* --- the node --- */

/* Containers may only answer a denied address or another node, which takes conntrack. */
struct short_way_zone short_ways_of_node(const struct overlay *o, enum short_way_links links)
{
	return (struct short_way_zone){ .maps = &o->short_way,
		                        .zone = FROM_LAN,
		                        .links = links,
		                        .direct = true,
		                        .barred = o->deny,
		                        .nbarred = o->ndeny };
}

static bool host_has_filters(void)
{
	auto_arena a = ARENA_INIT;
	struct host_filters f;
	struct err e;

	return host_filters_read(&a, OWN_TABLES, &f, &e) || f.any;
}

void short_ways_update_node(struct overlay *o)
{
	struct short_way_rules want = { .open = o->on_lan.ingress && !host_has_filters() };

	for (size_t i = 0; want.open && i < o->nnodes; i++)
		if (o->nodes[i].ip.family == 4)
			bar(&want, o->nodes[i].ip.b);
	become(o, FROM_LAN, &o->node_short_way, &want, NULL);
}

void overlay_host_filter_changed(struct overlay *o)
{
	if (o->node_short_way.open)
		short_ways_update_node(o);
}
