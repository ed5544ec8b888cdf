/* Which volumes are due for a default snapshot. That follows from the setting and the volumes, so
 * nothing has to be planned when either changes. */
#include "api/volume/default_snapshots.h"

#include "api/object/blobs.h"
#include "api/volume/volume_snapshots.h"
#include "base/agreed_time.h"
#include "base/log.h"
#include "store/view_records.h"
#include "store/volume/lasting.h"

#include <stdlib.h>
#include <sys/param.h>

#define THREADS   3    /* one account never has them all */
#define IDLE_MS   1000 /* between scans that find nothing */
#define IDLE_PART 1000 /* of the time may go into those */

struct due_volume {
	int64_t due_ns;
	struct str account, name;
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

static bool is_still_due(struct req *r, const struct volume *v)
{
	auto_view t = { 0 };
	struct err e;

	return api_view(r, &t, &e) == 0 && due_since(api_of(r), &t, &r->arena, v);
}

static void take_turn(struct req *r, struct str name)
{
	struct snapshot_plan before, report = { .volume = name };
	struct volume v = { 0 };
	struct err e;

	if (api_volume_find(r, name, &v, &e) || api_snapshot_plan(r, name, &before, &e) ||
	    !is_still_due(r, &v))
		return;
	if (!default_snapshot_take(r, &v, &before, &report)) {
		clock_sleep_ms(IDLE_MS);
		return;
	}
	if (report.turn.error.n && !str_eq(report.turn.error, before.turn.error))
		log_info("a default snapshot was not taken", L("account", v.account),
		         L("volume", name), L("why", report.turn.error));
	if (api_command(r, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &report, NULL, NULL,
	                &e))
		clock_sleep_ms(IDLE_MS);
	else if (!str_eq(report.turn.snapshot, before.turn.snapshot))
		default_snapshots_prune(api_of(r), v.account, name,
		                        &e); /* or else the sweep does */
}

/* The longest overdue come first. Returns whether any is due. */
static bool turns_start(struct api *api, struct view_txn *t, struct arena *a)
{
	auto_records all = view_records(t, STR(KEY_VOLUME "/"), volume_fields, NULL);
	const struct background_limits limits = { THREADS, THREADS - 1, .lasting = false };
	auto_lasting lasting = { .state = object_tree_of(t, a) };
	LIST_OF(struct due_volume) due = { 0 };
	struct volume v;

	while (RECORDS_NEXT(&all, &v)) {
		int64_t due_ns = due_since(api, t, &all.a, &v);

		if (due_ns && volume_is_lasting(&lasting, &v))
			ARENA_APPEND(a, &due,
			             (struct due_volume){ due_ns, arena_str(a, v.account),
			                                  arena_str(a, v.name) });
	}
	if (due.n)
		qsort(due.v, due.n, sizeof *due.v, by_due);
	for (size_t i = 0; i < due.n; i++)
		background_run_within(api, take_turn, due.v[i].account, due.v[i].name, limits);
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
