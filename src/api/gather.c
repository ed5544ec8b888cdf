#include "api/gather.h"

#include "api/served.h"
#include "api/transfer/migrations.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/version.h"
#include "model/share.h"

#define BYTES_MAX   (INT64_C(1) << 30)
#define WAIT_MS     30000
#define RETRY_AFTER (10 * NS_PER_MINUTE) /* ns, for one that was given up */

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
	if (records_need(r, RECORDS_IDLE_MOVES, "moving an idle volume", &e) == 0 &&
	    (api_migration_begin(r, &q, &m, &e) == 0 || find_move(r, volume, &m)))
		await_move(r, &m);
}

static bool is_served(struct req *r, const struct container *c, struct str volume)
{
	struct pairs served;
	auto_view t = { 0 };
	struct err e;

	if (view_begin(api_of(r)->view, &t, &e))
		return false;
	served = served_volumes(r, &t, c);
	return pairs_get(&served, volume) != NULL;
}

void volumes_gather(struct req *r, const struct container *c)
{
	if (api_of(r)->alone || container_is_running(c))
		return;
	for (const struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++)
		if (str_is(m->type, "volume") && m->rw && !m->subpath.n &&
		    !str_is(m->driver, DRIVER_SHARED) && is_served(r, c, m->name))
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
