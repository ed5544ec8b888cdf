/* Options that are granted as far as they can be, with a warning, rather than refused. */
#include "api/container/create_steps.h"

#include "api/api.h"
#include "api/handler.h"
#include "base/size.h"
#include "model/container/sizing.h"
#include "model/node/failover.h"
#include "model/node/room.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/share.h"
#include "model/volume/volume_snapshot.h"
#include "os/caps.h"

#define LOG_FILES_MAX  1000
#define DEFAULT_MEMORY (INT64_C(1) << 30) /* of PACKAGE_DEFAULT */

void log_clamp(struct arena *a, struct log_config *log)
{
	bool local = str_is(log->type, "local");
	struct str max_size = pairs_value(&log->config, "max-size");
	struct str max_file = pairs_value(&log->config, "max-file");
	int64_t size = local ? LOG_LOCAL_SIZE : 0, files = local ? LOG_LOCAL_FILES : 1;
	int64_t most = LOG_FILES_MAX;

	if (max_size.n)
		size_parse(max_size, &size, NULL);
	if (max_file.n)
		str_to_i64(max_file, &files);
	if (size > LOG_TOTAL_MAX / most)
		most = LOG_TOTAL_MAX / size;
	if (files <= most)
		return;

	struct pairs clamped = { 0 };

	for (size_t i = 0; i < log->config.n; i++)
		pairs_add(a, &clamped, log->config.v[i].key, log->config.v[i].val);
	if (size > LOG_TOTAL_MAX) {
		most = files > 1 ? 2 : 1; /* with a single file each rotation loses the whole log */
		max_size = arena_printf(a, "%lld", (long long)(LOG_TOTAL_MAX / most));
		pairs_set(a, &clamped, STR("max-size"), max_size);
	}
	pairs_set(a, &clamped, STR("max-file"), arena_printf(a, "%lld", (long long)most));
	log->config = clamped;
}

#define WARN(a, warnings, ...) strs_add(a, warnings, arena_printf(a, __VA_ARGS__))

static void log_warnings(struct arena *a, const struct pairs *asked, const struct pairs *got,
                         struct strs *warnings)
{
	for (const struct pair *o = got->v; o < got->v + got->n; o++) {
		const struct str *wish = pairs_get(asked, o->key);

		if (!wish || !str_eq(*wish, o->val))
			WARN(a, warnings,
			     "--log-opt %.*s is set to %.*s: a log holds at most 1 GiB in %d files",
			     STR_ARG(o->key), STR_ARG(o->val), LOG_FILES_MAX);
	}
}

static void ulimit_warning(struct arena *a, const struct node_info *node, struct str name,
                           int64_t hard, struct strs *warnings)
{
	const struct str *text = pairs_get(&node->ulimit_max, name);
	int64_t most;

	if (text && str_to_i64(*text, &most) && (hard < 0 || hard > most))
		WARN(a, warnings,
		     "ulimit %.*s is limited to %lld, the most that the node can grant",
		     STR_ARG(name), (long long)most);
}

static void inert_warnings(struct arena *a, const struct host_config *h, struct strs *warnings)
{
	if (h->privileged || str_is(h->userns_mode, "host"))
		return;
	for (size_t i = 0; i < h->cap_add.n; i++) {
		int cap = cap_by_name(h->cap_add.v[i]);

		if (cap >= 0 && (CAPS_INERT >> cap & 1))
			WARN(a, warnings,
			     "--cap-add %.*s has no effect in the container's user namespace%s",
			     STR_ARG(h->cap_add.v[i]),
			     cap == CAPNUM_SYS_RESOURCE ? "; use --ulimit" : "");
	}
}

static struct str tmpfs_volume_of(const struct container *c)
{
	for (size_t i = 0; i < c->mounts.n; i++)
		if (str_is(pairs_value(&c->mounts.v[i].options, "type"), "tmpfs"))
			return c->mounts.v[i].name;
	return STR_NONE;
}

void volume_size_warn(struct req *r, const struct mount_point *m, struct str node,
                      struct strs *warnings)
{
	struct node_info home = { 0 };
	struct volume v = { 0 };
	struct err ignored;

	if (!str_is(m->type, "volume"))
		return;
	if (api_volume_find(r, m->name, &v, &ignored))
		v = (struct volume){ .options = m->options, .size = m->tmpfs_size };
	if (!v.size || volume_type_of(&v.options).n || volume_has_two_copies(&v.options) ||
	    api_on(r, v.node.n ? v.node : node, OP_NODE_INFO, NULL, NULL, node_info_fields, &home,
	           NULL, 0, NULL, NULL, 2000, &ignored) ||
	    home.quotas)
		return;
	WARN(&r->arena, warnings,
	     "the size of volume %.*s is not enforced: its node has no disk quotas",
	     STR_ARG(m->name));
}

static void volume_warnings(struct req *r, const struct container *c, const struct mount_point *m,
                            struct strs *warnings)
{
	if (volume_is_nfs(&m->options) && !c->host.privileged &&
	    !str_is(c->host.userns_mode, "host"))
		WARN(&r->arena, warnings,
		     "the NFS server of volume %.*s sees user ids that differ for each container; "
		     "use --userns=host, or export with all_squash",
		     STR_ARG(m->name));
	if (volume_fails_over(&m->options) && !volume_follows_project(&m->options))
		WARN(&r->arena, warnings, "volume %.*s has failover=snapshot: %s", STR_ARG(m->name),
		     snapshot_failover_risk(&r->arena, &m->options).p);
	volume_size_warn(r, m, c->node, warnings);
}

static bool gets_ipv6(struct req *r, const struct container *c)
{
	struct err ignored;

	for (const struct endpoint_settings *ep = c->endpoints.v;
	     ep < c->endpoints.v + c->endpoints.n; ep++) {
		struct network net = { 0 };

		api_get(r, key_make(&r->arena, KEY_NETWORK, c->account, ep->network_id),
		        network_fields, &net, &ignored);
		if (net.subnet6.n && !ep->internal)
			return true;
	}
	return false;
}

static void port_warnings(struct req *r, const struct container *c, struct strs *warnings)
{
	const struct published_port *p = c->ports.v, *end = p + c->ports.n;

	while (p < end && str_find(p->host_ip, ':') < 0)
		p++;
	if (p < end && !gets_ipv6(r, c))
		WARN(&r->arena, warnings,
		     "no port opens on [%.*s]: that needs a network that is created with --ipv6",
		     STR_ARG(p->host_ip));
}

void size_warnings(struct req *r, const struct host_config *asked, const struct container *c,
                   struct strs *warnings)
{
	struct node_room room = { 0 };
	struct err ignored;

	if (c->booking.overcommits && asked->memory)
		api_get(r, key_make(&r->arena, KEY_ROOM, c->node), node_room_fields, &room,
		        &ignored);
	sizing_warnings(&r->arena, asked, c, (struct node_offer){ .memory = room.has.memory },
	                warnings);
}

static struct node_offer largest_offer(struct req *r, const struct container *task)
{
	LIST_OF(struct node_room) rooms = { 0 };
	struct node_offer offer = { 0 };
	struct err ignored;

	if (!task->booking.overcommits || !task->host.memory ||
	    api_list(r, STR(KEY_ROOM "/"), node_room_fields, sizeof *rooms.v, &rooms, &ignored))
		return offer;
	for (size_t i = 0; i < rooms.n; i++)
		if (rooms.v[i].has.memory > offer.memory)
			offer.memory = rooms.v[i].has.memory;
	return offer;
}

void template_size(struct req *r, struct container *template, struct strs *warnings)
{
	struct container task = *template;
	struct packages packages = { 0 };
	struct err ignored; /* the command refuses such a service */

	if (api_list(r, STR(KEY_PACKAGE "/"), package_fields, sizeof *packages.v, &packages,
	             &ignored) ||
	    sizing_resources(&r->arena, &packages, &task, &task.resources, &ignored))
		return;
	if (who(r)->account)
		sizing_follow_grant(&task, who(r)->account);
	/* The leader would raise the package by itself, but the hashes of stored templates include
	 * this. */
	if (!task.booking.overcommits && !task.host.memory &&
	    task.host.memory_reservation > DEFAULT_MEMORY)
		template->host.memory = task.host.memory_reservation;
	sizing_warnings(&r->arena, &task.host, &task, largest_offer(r, &task), warnings);
}

void clamp_warnings(struct req *r, const struct host_config *asked, const struct container *c,
                    struct strs *warnings)
{
	struct arena *a = &r->arena;
	struct ulimits limits = host_ulimits(a, asked);
	struct str volume = tmpfs_volume_of(c);
	struct node_info node = { 0 };
	struct err ignored;

	log_warnings(a, &asked->log_config.config, &c->host.log_config.config, warnings);
	inert_warnings(a, asked, warnings);
	size_warnings(r, asked, c, warnings);
	port_warnings(r, c, warnings);
	for (size_t i = 0; i < c->mounts.n; i++)
		volume_warnings(r, c, &c->mounts.v[i], warnings);
	if ((!limits.n && !volume.n && !c->nesting) ||
	    api_on(r, c->node, OP_NODE_INFO, NULL, NULL, node_info_fields, &node, NULL, 0, NULL,
	           NULL, 2000, &ignored))
		return;
	for (size_t i = 0; i < limits.n; i++)
		ulimit_warning(a, &node, limits.v[i].name, limits.v[i].hard, warnings);
	if (c->nesting && !str_is(node.cgroup_version, "2"))
		WARN(a, warnings,
		     "containers inside this one can have no limits of their own: its node has "
		     "cgroup v1");
	if (volume.n && !node.shares_tmpfs)
		WARN(a, warnings,
		     "containers do not share the tmpfs volume %.*s: that needs Linux 6.3 and a "
		     "current "
		     "triton on the node; use a volume without a type",
		     STR_ARG(volume));
}
