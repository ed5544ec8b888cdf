/* Volumes whose default snapshots fail, or are late. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "model/volume/volume_default.h"
#include "model/volume/volume_restore.h"
#include "store/view_records.h"
#include "store/volume/lasting.h"

#include <sys/param.h>

/* Since when its node could have taken one, or INT64_MAX if that is down, which is a worse problem.
 */
static int64_t possible_since(struct view_txn *t, struct arena *a, const struct volume *v)
{
	struct volume_restore last = { 0 };
	struct node home = { 0 };

	view_get(t, a, key_make(a, KEY_NODE, v->node), node_fields, &home, NULL);
	view_get(t, a, key_make(a, KEY_RESTORE, v->account, v->name), volume_restore_fields, &last,
	         NULL);
	return node_is_lost(&home) || home.shutdown ? INT64_MAX
	                                            : MAX(home.seen.ns, last.origin_installed.ns);
}

static void volume_check(struct problem_search *s, struct arena *a, const struct volume *v,
                         int64_t interval_ns)
{
	struct problem p = { .account = v->account, .kind = STR("volume"), .name = v->name };
	int64_t since_ns = possible_since(s->t, a, v), due_ns;
	struct snapshot_plan plan = { 0 };

	if (since_ns == INT64_MAX)
		return;
	view_get(s->t, a, key_make(a, KEY_SNAPSHOT_PLAN, v->account, v->name), snapshot_plan_fields,
	         &plan, NULL);
	due_ns = default_turn_due(&plan.turn, v, interval_ns, s->now_ns);
	if (plan.turn.error.n)
		problem_reportf(s, p,
		                "its last default snapshot failed: %.*s. When that is mended, run "
		                "`triton volume snapshot %.*s`; if it needs none, `triton volume "
		                "set %.*s snapshot=off`",
		                STR_ARG(plan.turn.error), STR_ARG(v->name), STR_ARG(v->name));
	else if (s->now_ns - MAX(due_ns, since_ns) > DEFAULT_SNAPSHOT_LATE_NS)
		problem_reportf(
			s, p,
			"its default snapshot is %lld minutes late, and `triton volume list` shows "
			"what is at risk. If its snapshots take that long, give it a schedule that "
			"it can keep, such as `triton volume set %.*s snapshot=1h`",
			(long long)((s->now_ns - due_ns) / NS_PER_MINUTE), STR_ARG(v->name));
}

int find_default_snapshot_problems(struct problem_search *s, struct err *e)
{
	auto_records all = view_records(s->t, problem_prefix(s, KEY_VOLUME), volume_fields, e);
	auto_lasting lasting = { .state = object_tree_of(s->t, s->a) };
	int64_t interval_ns = default_snapshot_interval(lasting.state);
	struct volume v;

	while (interval_ns && !s->stale && RECORDS_NEXT(&all, &v)) {
		s->work++;
		if (!v.hold.n && volume_follows_default(&v) && volume_is_lasting(&lasting, &v))
			volume_check(s, &all.a, &v, interval_ns);
	}
	return all.failed ? -1 : 0;
}
