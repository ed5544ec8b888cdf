/* Which of a container's volumes are served to it from other nodes, and how that is avoided. */
#include "api/container/create_steps.h"

#include "api/volume/migrations.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "model/container/reach.h"
#include "model/volume/share.h"

#define BYTES_MAX   (INT64_C(1) << 30)
#define WAIT_MS     30000
#define RETRY_AFTER (10 * NS_PER_MINUTE) /* ns, for one that was given up */

/* NULL: it is not served. */
static const struct node *home_of(struct req *r, struct view_txn *t, const struct container *c,
                                  const struct mount_point *m)
{
	struct nodes_seen nodes = { 0 };
	struct volume v = { 0 };
	struct err ignored;

	if (!str_is(m->type, "volume") ||
	    view_get(t, &r->arena, key_make(&r->arena, KEY_VOLUME, c->account, m->name),
	             volume_fields, &v, &ignored) != 1 ||
	    !v.node.n || str_eq(v.node, c->node) || volume_type_of(&v.options).n)
		return NULL;
	return node_seen(r, t, &nodes, v.node);
}

struct pairs served_volumes(struct req *r, struct view_txn *t, const struct container *c)
{
	struct pairs served = { 0 };

	for (size_t i = 0; i < c->mounts.n; i++) {
		const struct node *home = home_of(r, t, c, &c->mounts.v[i]);

		if (home)
			pairs_set(&r->arena, &served, c->mounts.v[i].name, home->name);
	}
	return served;
}

/* Whoever chose the shared driver expects it. */
void served_warnings(struct req *r, const struct container *c, struct strs *warnings)
{
	struct nodes_seen nodes = { 0 };
	auto_view t = { 0 };
	struct err ignored;

	if (!c->mounts.n || view_begin(api_of(r)->view, &t, &ignored))
		return;
	for (const struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++) {
		const struct node *home = home_of(r, &t, c, m), *here;

		if (!home || mount_is_shared(m, m->driver) ||
		    !(here = node_seen(r, &t, &nodes, c->node)))
			continue;
		strs_add(&r->arena, warnings,
		         arena_printf(
				 &r->arena,
				 "volume %.*s is served over the network from node %.*s, which %s. "
				 "That is slower and needs both nodes. Sockets, FIFOs, inotify and "
				 "shared "
				 "mappings (SQLite in WAL mode, LMDB) do not work between this "
				 "container and others. To avoid it: "
				 "triton volume move %.*s %.*s",
				 STR_ARG(m->name), STR_ARG(home->name),
				 str_is(home->availability, "drain")
					 ? "is drained"
					 : "is full, or excluded by rules or other volumes",
				 STR_ARG(m->name), STR_ARG(here->name)));
	}
}

static void await_move(struct req *r, struct migration *m)
{
	int64_t until_ms = clock_mono_ms() + WAIT_MS;
	struct str id = m->id;
	struct err e;

	while (migration_is_pending(m) && m->bytes_total <= BYTES_MAX && clock_mono_ms() < until_ms)
		if (api_migration_wait(r, &r->arena, m, &e) || !str_is(m->state, "running"))
			break;
	if (migration_is_pending(m))
		api_migration_act(r, &(struct migration){ .id = id }, STR("abort"), &e);
}

static bool find_move(struct req *r, struct str volume, struct migration *m)
{
	struct err e;

	return api_migration_find(r, volume, m, &e) == 0 && m->if_idle;
}

static void gather(struct req *r, struct str volume, struct str node)
{
	const struct migration_begin q = {
		.volume = volume, .node = node, .automatic = true, .if_idle = true
	};
	struct migration m;
	struct err e;

	if (find_move(r, volume, &m) && str_is(m.state, "aborted") &&
	    agreed_now_ns() - m.finished.ns < RETRY_AFTER)
		return;
	if ((api_migration_begin(r, &q, &m, &e) == 0 || find_move(r, volume, &m)))
		await_move(r, &m);
}

static bool is_served(struct req *r, const struct container *c, const struct mount_point *m)
{
	auto_view t = { 0 };

	return view_begin(api_of(r)->view, &t, NULL) == 0 && home_of(r, &t, c, m);
}

void volumes_gather(struct req *r, const struct container *c)
{
	if (api_of(r)->alone || container_is_running(c))
		return;
	for (const struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++)
		if (str_is(m->type, "volume") && m->rw && !m->subpath.n &&
		    !str_is(m->driver, DRIVER_SHARED) && is_served(r, c, m))
			gather(r, m->name, c->node);
}

bool volumes_gather_wait(struct req *r, const struct container *c)
{
	bool found = false;
	struct err e;

	if (!c->mounts.n || api_fresh(api_of(r), &r->arena, &e))
		return false;
	for (size_t i = 0; i < c->mounts.n; i++) {
		struct migration m;

		if (c->mounts.v[i].name.n && find_move(r, c->mounts.v[i].name, &m)) {
			await_move(r, &m);
			found = true;
		}
	}
	return found;
}
