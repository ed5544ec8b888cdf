/* `triton node drain --move-data`: begins a migration for everything on a node. */
#include "admin/node/evacuate.h"

#include "admin/door/routes.h"
#include "api/object/blobs.h"
#include "api/service/services.h"
#include "api/volume/migrations.h"
#include "base/agreed_time.h"
#include "base/map.h"
#include "codec/rec.h"
#include "store/service/task_files.h"
#include "store/view_records.h"

#include <errno.h>

struct evacuator {
	struct req *r;
	struct str node;    /* all that is there leaves */
	struct map chosen;  /* or else what has these keys */
	struct map handled; /* keys of containers and volumes */
	struct evacuation out;
};

static void note_move(struct evacuator *x, const struct migration *m)
{
	struct migrations *moves = &x->out.moves;
	struct arena *a = &x->r->arena;

	for (size_t i = 0; i < m->containers.n; i++)
		map_put(&x->handled, key_make(a, KEY_CONTAINER, m->account, m->containers.v[i].key),
		        x);
	for (size_t i = 0; i < m->volumes.n; i++)
		map_put(&x->handled, key_make(a, KEY_VOLUME, m->account, m->volumes.v[i].key), x);
	ARENA_APPEND(a, moves, *m);
}

static void evacuate_one(struct evacuator *x, struct str key)
{
	struct migration_begin q = { .automatic = true };
	struct req *r = x->r;
	struct principal *caller = r->principal, owner = *caller;
	struct migration m;
	struct err e;

	str_cut(str_drop(key, 2), '/', &owner.login, key.p[0] == 'v' ? &q.volume : &q.container);
	r->principal = &owner;
	if (api_migration_begin(r, &q, &m, &e) == 0) {
		note_move(x, &m);
	} else if (e.code != ENOENT) {
		struct str why = arena_printf(&r->arena, "%.*s: %s", STR_ARG(owner.login), e.msg);

		if (!strs_has(&x->out.refused, why))
			strs_add(&r->arena, &x->out.refused, why);
	}
	r->principal = caller;
}

/* A move that its owner has left paused must not keep the node from being emptied. */
static void take_over(struct evacuator *x, const struct migration *m)
{
	struct principal *caller = x->r->principal, owner = *caller;
	struct migration resumed = *m;
	struct err e;

	owner.login = m->account;
	x->r->principal = &owner;
	if (str_is(m->state, "paused") && api_migration_act(x->r, &resumed, STR("switch"), &e) == 0)
		m = &resumed;
	x->r->principal = caller;
	note_move(x, m);
}

/* Returns whether the container is a task that its service replaces, or that moves with a named
 * volume. Either way its anonymous volumes need no move of their own. */
static bool skip_task(struct evacuator *x, struct view_txn *t, struct arena *a, struct str record)
{
	struct container c = { 0 };

	if (rec_decode(a, record, container_fields, &c, NULL) || !c.task.id.n ||
	    task_moves_alone(object_tree_of(t, a), &c))
		return false;
	for (const struct mount_point *mp = c.mounts.v; mp < c.mounts.v + c.mounts.n; mp++)
		if (mp->anonymous)
			map_put(&x->handled, key_make(a, KEY_VOLUME, c.account, mp->name), x);
	return true;
}

static bool skip_volume(struct evacuator *x, struct view_txn *t, const struct volume *v)
{
	struct arena *a = &x->r->arena;

	if (!volume_is_of_global_service(t, v))
		return false;
	if (!map_put(&x->handled, key_make(a, KEY_VOLUME, v->account, v->name), x))
		strs_add(a, &x->out.kept,
		         arena_printf(a, "%.*s/%.*s", STR_ARG(v->account), STR_ARG(v->name)));
	return true;
}

static bool must_leave(struct evacuator *x, struct str node, struct str key)
{
	return x->node.n ? str_eq(node, x->node) : map_get(&x->chosen, key) != NULL;
}

static bool moves_any(struct evacuator *x, const struct migration *m)
{
	struct arena *a = &x->r->arena;
	bool any = false;

	for (size_t i = 0; i < m->containers.n; i++)
		any |= must_leave(x, m->source,
		                  key_make(a, KEY_CONTAINER, m->account, m->containers.v[i].key));
	for (size_t i = 0; i < m->volumes.n; i++)
		any |= must_leave(x, m->source,
		                  key_make(a, KEY_VOLUME, m->account, m->volumes.v[i].key));
	return any || str_eq(m->source, x->node);
}

static void note_failure(struct evacuator *x, const struct migration *m)
{
	struct str why = m->error.n ? m->error : STR("it was aborted");

	note_move(x, m);
	x->out.moves.n--;
	strs_add(&x->r->arena, &x->out.refused,
	         arena_printf(&x->r->arena,
	                      "%.*s: the move of %.*s has failed, and will be repeated: %.*s",
	                      STR_ARG(m->account), STR_ARG(m->name), STR_ARG(why)));
}

/* A move that somebody has aborted is not likely to fail again. */
static bool must_rest(const struct migration *m)
{
	return migration_has_just_failed(m, str_is(m->state, "aborted"), agreed_now_ns());
}

static int keys_on_node(struct evacuator *x, struct view_txn *t, struct strs *keys, struct err *e)
{
	auto_records containers =
		view_records(t, STR(KEY_CONTAINER "/"), container_place_fields, e);
	auto_records volumes = view_records(t, STR(KEY_VOLUME "/"), volume_fields, e);
	struct arena *a = &x->r->arena;
	struct container c;
	struct volume v;

	while (RECORDS_NEXT(&containers, &c))
		if (must_leave(x, c.node, containers.key) &&
		    !skip_task(x, t, &containers.a, containers.val))
			strs_add(a, keys, arena_str(a, containers.key));
	while (!containers.failed && RECORDS_NEXT(&volumes, &v))
		if (must_leave(x, v.node, volumes.key) && !skip_volume(x, t, &v))
			strs_add(a, keys, arena_str(a, volumes.key));
	return containers.failed || volumes.failed ? -1 : 0;
}

static int evacuate_all(struct evacuator *x, struct err *e)
{
	bool first = !x->handled.n;
	struct migrations earlier = { 0 };
	struct strs keys = { 0 };
	auto_view t = { 0 };

	if (api_view(x->r, &t, e) || keys_on_node(x, &t, &keys, e) ||
	    (first && view_list(&t, &x->r->arena, STR(KEY_MIGRATION "/"), migration_fields,
	                        sizeof *earlier.v, &earlier, e)))
		return -1;
	view_end(&t);
	for (const struct migration *m = earlier.v; m < earlier.v + earlier.n; m++)
		if (migration_is_pending(m) && moves_any(x, m))
			take_over(x, m);
		else if (!x->node.n && must_rest(m) && moves_any(x, m))
			note_failure(x, m);
	for (size_t i = 0; i < keys.n; i++)
		if (!map_put(&x->handled, keys.v[i], x))
			evacuate_one(x, keys.v[i]);
	return 0;
}

int evacuate_these(struct req *r, const struct strs *keys, struct evacuation *out, struct err *e)
{
	struct evacuator x = { .r = r };
	int rc;

	for (size_t i = 0; i < keys->n; i++)
		map_put(&x.chosen, keys->v[i], &x);
	rc = keys->n ? evacuate_all(&x, e) : 0;
	map_release(&x.chosen);
	map_release(&x.handled);
	*out = x.out;
	return rc;
}

/* The moves are recorded before the drain, which would reschedule some containers without their
 * files. The second round takes what has arrived meanwhile. */
int admin_evacuate(struct req *r, struct err *e)
{
	struct node_update drain = { .availability = STR("drain") };
	struct evacuator x = { .r = r };
	struct node n = { 0 };
	int rc;

	if (admin_node_named(r, req_var(r, "node"), &n, e))
		return -1;
	x.node = drain.id = n.id;
	rc = evacuate_all(&x, e) ||
	     api_command(r, CMD_NODE_UPDATE, node_update_fields, &drain, NULL, NULL, e) ||
	     evacuate_all(&x, e);
	map_release(&x.handled);
	return rc ? -1 : reply(r, 202, evacuation_fields, &x.out, e);
}
