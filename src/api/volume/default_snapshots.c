/* Which volumes are due for a default snapshot. That follows from the setting and the volumes, so
 * nothing has to be planned when either changes. */
#include "api/volume/default_snapshots.h"

#include "api/object/blobs.h"
#include "api/volume/volume_snapshots.h"
#include "base/agreed_time.h"
#include "base/log.h"
#include "base/map_values.h"
#include "model/project/project.h"
#include "store/state_walk.h"
#include "store/view_records.h"
#include "store/volume/lasting.h"
#include "store/volume/snapshot_set.h"

#include <stdlib.h>
#include <sys/param.h>

#define THREADS   3    /* one account never has them all */
#define IDLE_MS   1000 /* between scans that find nothing */
#define IDLE_PART 1000 /* of the time may go into those */

struct due_volume {
	int64_t due_ns;
	struct str account, name;
	struct str set; /* the same for those that are taken together; empty: it is alone */
};

static int by_due(const void *a, const void *b)
{
	const struct due_volume *x = a, *y = b;

	return (x->due_ns > y->due_ns) - (x->due_ns < y->due_ns);
}

/* Returns since when the volume is due on this node, or 0. */
static int64_t due_since(struct api *api, struct view_txn *t, struct arena *a,
                         const struct volume *v)
{
	int64_t interval_ns = default_snapshot_interval(object_tree_of(t, a));
	int64_t now_ns = agreed_known_ns(), due_ns;
	struct snapshot_plan plan = { 0 };
	struct node home = { 0 };

	if (!interval_ns || !now_ns || !v->node.n || v->hold.n || !volume_follows_default(v))
		return 0;
	view_get(t, a, key_make(a, KEY_SNAPSHOT_PLAN, v->account, v->name), snapshot_plan_fields,
	         &plan, NULL);
	due_ns = default_turn_due(&plan.turn, v, interval_ns, now_ns);
	if (due_ns > now_ns || !background_node_is_ours(api, t, v->node))
		return 0;
	view_get(t, a, key_make(a, KEY_NODE, v->node), node_fields, &home, NULL);
	return home.shutdown ? 0 : due_ns;
}

/* Those of its project come along, unless they rest after a failure. */
static int takings_make(struct req *r, struct str name, struct default_takings *out, struct err *e)
{
	auto_view t = { 0 };
	auto_lasting lasting = { .state = object_tree_of(&t, &r->arena) };
	struct volume first = { 0 };
	struct volume_set all;

	if (api_volume_find(r, name, &first, e) || api_view(r, &t, e) ||
	    !due_since(api_of(r), &t, &r->arena, &first) ||
	    volumes_scheduled_with(lasting.state, &first, &all, e))
		return -1;
	for (const struct volume *v = all.v; v < all.v + all.n; v++) {
		struct default_taking it = { .volume = *v };

		if (state_get(lasting.state,
		              key_make(&r->arena, KEY_SNAPSHOT_PLAN, v->account, v->name),
		              snapshot_plan_fields, &it.before, e) < 0)
			return -1;
		if (!v->hold.n && volume_follows_default(v) && volume_is_lasting(&lasting, v) &&
		    (!it.before.turn.error.n || due_since(api_of(r), &t, &r->arena, v)))
			ARENA_APPEND(&r->arena, out, it);
	}
	return 0;
}

static int turn_end(struct req *r, const struct default_taking *it)
{
	const struct default_turn *turn = &it->report.turn;
	const struct volume *v = &it->volume;
	struct err e;

	if (it->was_overtaken)
		return -1;
	if (turn->error.n && !str_eq(turn->error, it->before.turn.error))
		log_info("a default snapshot was not taken", L("account", v->account),
		         L("volume", v->name), L("why", turn->error));
	if (api_command(r, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &it->report, NULL,
	                NULL, &e))
		return -1;
	if (!str_eq(turn->snapshot, it->before.turn.snapshot)) /* or else the sweep prunes */
		default_snapshots_prune(api_of(r), v->account, v->name, &e);
	return 0;
}

static void take_turn(struct req *r, struct str name)
{
	struct default_takings all = { 0 };
	struct err e;
	int rc = 0;

	if (takings_make(r, name, &all, &e) || !all.n)
		return;
	default_snapshots_take(r, &all);
	for (size_t i = 0; i < all.n; i++)
		rc |= turn_end(r, &all.v[i]);
	if (rc)
		clock_sleep_ms(IDLE_MS);
}

static struct str set_key(struct arena *a, const struct volume *v)
{
	struct str project = volume_project(v);

	return project.n ? key_make(a, KEY_PROJECT, v->account, project, v->node) : STR_NONE;
}

/* The longest overdue come first. Returns whether any is due. */
static bool turns_start(struct api *api, struct view_txn *t, struct arena *a)
{
	auto_records all = view_records(t, STR(KEY_VOLUME "/"), volume_fields, NULL);
	const struct background_limits limits = { THREADS, THREADS - 1, .lasting = false };
	auto_lasting lasting = { .state = object_tree_of(t, a) };
	LIST_OF(struct due_volume) due = { 0 };
	auto_map busy = { 0 }; /* sets */
	struct volume v;

	while (RECORDS_NEXT(&all, &v)) {
		int64_t due_ns = due_since(api, t, &all.a, &v);

		if (volume_project(&v).n && background_is_running(take_turn, v.account, v.name))
			map_put(&busy, set_key(a, &v), a);
		if (due_ns && volume_is_lasting(&lasting, &v))
			ARENA_APPEND(a, &due,
			             (struct due_volume){ due_ns, arena_str(a, v.account),
			                                  arena_str(a, v.name), set_key(a, &v) });
	}
	if (due.n)
		qsort(due.v, due.n, sizeof *due.v, by_due);
	for (size_t i = 0; i < due.n; i++)
		if (!due.v[i].set.n || !map_put(&busy, due.v[i].set, a))
			background_run_within(api, take_turn, due.v[i].account, due.v[i].name,
			                      limits);
	return due.n > 0;
}

void default_snapshots_scan(struct api *api, struct view_txn *t)
{
	static int64_t next_ms;
	int64_t began_ms = clock_mono_ms(), rest_ms;
	auto_arena a = ARENA_INIT;
	int64_t interval_ms = default_snapshot_interval(object_tree_of(t, &a)) / NS_PER_MS;

	if (!interval_ms || (began_ms < next_ms && next_ms - began_ms < interval_ms / 10) ||
	    turns_start(api, t, &a))
		return;
	rest_ms = IDLE_MS + IDLE_PART * (clock_mono_ms() - began_ms);
	next_ms = began_ms + MIN(rest_ms, interval_ms / 10);
}
