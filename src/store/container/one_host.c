#include "store/container/one_host.h"

#include "base/ip.h"
#include "base/map_values.h"
#include "model/container/vm.h"
#include "model/image/build.h"
#include "model/node/node_kind.h"
#include "model/project/project.h"
#include "model/volume/node_volume.h"
#include "model/volume/share.h"
#include "sched/place.h"
#include "store/record.h"

#define VOLUMES_MAX 1000   /* that are counted for one container */
#define LOAD_MAX    750000 /* of place_load(): the rest is for what is there to grow */

static bool is_address(struct str text, struct ip wanted)
{
	struct ip ip;

	return ip_parse(text, &ip) && ip_eq(ip, wanted);
}

static bool node_has(const struct node *n, struct ip ip)
{
	for (size_t i = 0; i < n->other_ips.n; i++)
		if (is_address(n->other_ips.v[i], ip))
			return true;
	return is_address(node_host(n), ip);
}

int nodes_lacking_address(struct command_env *c, const struct container *ct, struct strs *out,
                          struct err *e)
{
	struct nodes all = { 0 };
	auto_map seen = { 0 };

	for (const struct published_port *p = ct->ports.v; p < ct->ports.v + ct->ports.n; p++) {
		size_t before = out->n;
		struct ip ip;

		if (!published_on_one_node(p) || !ip_parse(p->host_ip, &ip) ||
		    map_put(&seen, p->host_ip, c))
			continue;
		if (!all.n && nodes_list(c, &all, e))
			return -1;
		for (size_t i = 0; i < all.n; i++)
			if (!node_has(&all.v[i], ip))
				strs_add(c->a, out, all.v[i].id);
		if (out->n - before == all.n)
			out->n = before;
	}
	return 0;
}

/* Nobody else mounts an instance's volumes, or those that end with their container. */
static bool may_share_volumes(const struct container *ct)
{
	bool named = false;

	for (size_t i = 0; i < ct->mounts.n; i++)
		named |= str_is(ct->mounts.v[i].type, "volume") && !ct->mounts.v[i].anonymous;
	return !ct->is_system && !container_is_vm(ct) &&
	       (named || !(ct->task.service.n || ct->host.auto_remove));
}

static bool is_plain(const struct volume *v)
{
	return v->node.n && !volume_project(v).n && !str_is(v->driver, DRIVER_SHARED) &&
	       !volume_is_node_volume(&v->options) && !is_cache_mount(v->name, &v->labels);
}

static bool has_room(struct command_env *c, struct str account, struct str node)
{
	int64_t siblings = number_get(c, key_make(c->a, KEY_SPREAD, account, node), 0);
	struct node_room room = { 0 };

	txn_get(c->t, c->a, key_make(c->a, KEY_ROOM, node), node_room_fields, &room, NULL);
	return siblings < NETWORK_PORTS_MAX && place_load(&room, siblings) < LOAD_MAX;
}

int plain_volume_nodes(struct command_env *c, const struct container *ct, struct strs *out,
                       struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_VOLUME, ct->account), volume_fields, e);
	auto_map counts = { 0 };
	struct volume v;

	*out = (struct strs){ 0 };
	if (!may_share_volumes(ct))
		return 0;
	for (int seen = 0; seen < VOLUMES_MAX && SCAN_NEXT(&all, &v); seen++)
		if (is_plain(&v))
			map_count_set(&counts, v.node, map_count(&counts, v.node) + 1);
	for (struct map_entry it = { 0 }; map_next_entry(&counts, &it);) {
		struct str node = arena_str(c->a, it.key);
		size_t count = map_count(&counts, node), at = out->n;

		if (!has_room(c, ct->account, node))
			continue;
		strs_add(c->a, out, node);
		for (; at > 0; at--) {
			size_t other = map_count(&counts, out->v[at - 1]);

			if (other > count || (other == count && str_cmp(out->v[at - 1], node) < 0))
				break;
			out->v[at] = out->v[at - 1];
		}
		out->v[at] = node;
	}
	return all.rc;
}
