/* Lasting data that the loss of its node would take along. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "model/project/project.h"
#include "model/volume/volume_default.h"
#include "model/volume/volume_restore.h"
#include "store/view_records.h"
#include "store/volume/lasting.h"
#include "store/volume/volume_copy.h"

#define UNPROTECTED_NS NS_PER_HOUR
#define SEARCH_WORK    20 /* the records that it takes to find a copy, roughly */

struct exposure {
	struct problem_search *s;
	struct lasting *lasting;
	int64_t interval_ns;
	bool declined, single_server;
};

static struct str remedy_of(const struct exposure *x, struct arena *a, const struct volume *v,
                            struct str error)
{
	if (x->single_server)
		return STR("on a single server only a backup helps, which an operator sets up with "
		           "`triton backup schedule DEST`");
	if (volume_follows_default(v) && !x->interval_ns)
		return STR("an operator turns on snapshots of all volumes "
		           "with " DEFAULT_SNAPSHOT_REMEDY);
	return arena_printf(a, "%s%.*s%stake a snapshot with `triton volume snapshot %.*s`",
	                    error.n ? "its default snapshots fail (" : "", STR_ARG(error),
	                    error.n ? "); mend that, and " : "", STR_ARG(v->name));
}

/* A volume whose node is lost has a worse problem. New files get an hour for their first copy. */
static bool is_expected_to_have_copy(const struct exposure *x, struct arena *a,
                                     const struct volume *v)
{
	struct volume_restore last = { 0 };
	struct node home = { 0 };

	if (x->s->now_ns - v->created.ns < UNPROTECTED_NS || volume_has_opted_out(v) ||
	    volume_is_of_copy(v) || (x->declined && volume_follows_default(v)) ||
	    !volume_is_lasting(x->lasting, v))
		return false;
	view_get(x->s->t, a, key_make(a, KEY_NODE, v->node), node_fields, &home, NULL);
	view_get(x->s->t, a, key_make(a, KEY_RESTORE, v->account, v->name), volume_restore_fields,
	         &last, NULL);
	return !node_is_lost(&home) && x->s->now_ns - last.origin_installed.ns >= UNPROTECTED_NS;
}

static int volume_check(const struct exposure *x, struct arena *a, const struct volume *v,
                        struct err *e)
{
	struct problem p = { .account = v->account, .kind = STR("volume"), .name = v->name };
	struct problem_search *s = x->s;
	struct snapshot_plan plan = { 0 };
	struct str error = STR("");
	struct volume_copy copy;
	bool outdated;

	s->work += SEARCH_WORK;
	if (volume_newest_copy(object_tree_of(s->t, a), v, (struct copy_query){ .patient = true },
	                       &copy, e) ||
	    view_get(s->t, a, key_make(a, KEY_SNAPSHOT_PLAN, v->account, v->name),
	             snapshot_plan_fields, &plan, e) < 0)
		return -1;
	if (x->interval_ns && !x->single_server && volume_follows_default(v))
		error = plan.turn.error;
	outdated = error.n && copy.kind != VOLUME_COPY_STANDBY &&
	           s->now_ns - copy.time_ns >= UNPROTECTED_NS;
	if (copy.kind == VOLUME_COPY_NONE || outdated)
		problem_reportf(
			s, p,
			"the loss of its node would cost %s; %s. If its data does not matter, "
			"run `triton volume set %.*s snapshot=off`",
			volume_copy_loss(a, &copy, s->now_ns).p, remedy_of(x, a, v, error).p,
			STR_ARG(v->name));
	return 0;
}

/* A data center that was upgraded has no setting. */
static void setting_check(const struct exposure *x)
{
	struct problem p = { .kind = STR("snapshots"), .level = PROBLEM_NOTICE };

	if (!x->interval_ns && !x->declined)
		problem_reportf(x->s, p,
		                "volumes without a schedule get none; turn them on "
		                "with " DEFAULT_SNAPSHOT_REMEDY ", or decline with off");
}

int find_unprotected_volumes(struct problem_search *s, struct err *e)
{
	auto_records all = view_records(s->t, problem_prefix(s, KEY_VOLUME), volume_fields, e);
	auto_lasting lasting = { .state = object_tree_of(s->t, s->a) };
	const struct exposure x = {
		.s = s,
		.lasting = &lasting,
		.interval_ns = default_snapshot_interval(lasting.state),
		.declined = default_snapshot_is_declined(lasting.state),
		.single_server = view_count(s->t, STR(KEY_NODE "/")) == 1,
	};
	struct volume v;

	setting_check(&x);
	while (RECORDS_NEXT(&all, &v)) {
		s->work++;
		if (is_expected_to_have_copy(&x, &all.a, &v) && volume_check(&x, &all.a, &v, e))
			return -1;
	}
	return all.failed ? -1 : 0;
}
