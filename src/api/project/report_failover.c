/* The standbys of a project, and what its failovers have left behind. */
#include "api/project/report.h"

#include "api/handler.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/find.h"
#include "model/node/failover.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/volume_standby.h"
#include "store/project/failover.h"
#include "store/volume/snapshot_list.h"

static int node_read(struct object_tree state, struct str id, struct node *out, struct err *e)
{
	*out = (struct node){ 0 };
	return id.n && state_get(state, key_make(state.a, KEY_NODE, id), node_fields, out, e) < 0
	               ? -1
	               : 0;
}

static struct str obstacle_of(const struct project_volume *it, struct str project)
{
	const struct volume *v = &it->volume;

	if (!it->has_files || !it->places.n || failover_covers(v, project) ||
	    volume_fails_over(&v->options) || volume_has_two_copies(&v->options))
		return STR("");
	return str_eq(volume_project(v), project) ? STR("it belongs to its node")
	                                          : STR("it is external");
}

/* Lowers `*oldest_ns` to the time of the data that its standby has, which is 0 if it has none. */
static int standby_add(struct object_tree state, const struct volume *v,
                       struct project_volume_report *out, int64_t *oldest_ns, struct err *e)
{
	struct volume_copy copy = { .kind = VOLUME_COPY_SNAPSHOT };
	struct volume_standby standby = { 0 };
	struct snapshot_plan plan = { 0 };
	struct volume_snapshots all;
	struct str volume, name;
	struct node n;

	if (state_get(state, key_make(state.a, KEY_STANDBY, v->account, v->name),
	              volume_standby_fields, &standby, e) < 0 ||
	    state_get(state, key_make(state.a, KEY_SNAPSHOT_PLAN, v->account, v->name),
	              snapshot_plan_fields, &plan, e) < 0 ||
	    node_read(state, standby.node, &n, e) ||
	    snapshots_list_own(state, v->account, v->name, &all, e))
		return -1;
	out->standby = n.name;
	out->standby_error = plan.schedule_error.n ? plan.schedule_error
	                     : standby.error.n     ? standby.error
	                     : node_is_lost(&n)    ? STR("its node is lost")
	                                           : standby.problem;
	str_cut(standby.snapshot, '@', &volume, &name);
	for (const struct volume_snapshot *s = all.v; name.n && s < all.v + all.n; s++)
		if (str_eq(s->name, name) || (!copy.time_ns && s == all.v))
			copy.time_ns =
				s->began.ns; /* the oldest stands in for one that has expired */
	out->standby_time.ns = copy.time_ns;
	if (copy.time_ns)
		out->standby_behind = volume_copy_loss(state.a, &copy, agreed_now_ns());
	if (copy.time_ns < *oldest_ns)
		*oldest_ns = copy.time_ns;
	return 0;
}

static int lost_writes_add(struct object_tree state, struct str account, struct project_report *out,
                           struct err *e)
{
	struct removed_volumes all;
	struct node n;

	if (lost_writes_read(state, account, out->name, &all, e))
		return -1;
	for (const struct removed_volume *it = all.v; it < all.v + all.n; it++) {
		if (node_read(state, it->node, &n, e))
			return -1;
		if (!FIND_BY(&out->lost_writes, label, it->label))
			ARENA_APPEND(state.a, &out->lost_writes,
			             (struct lost_writes_report){ it->label, n.name,
			                                          .reachable = !node_is_lost(&n) });
		strs_add(state.a, &FIND_BY(&out->lost_writes, label, it->label)->volumes,
		         it->volume.name);
	}
	return 0;
}

static struct str standby_text(struct arena *a, const struct project_volume_report *worst)
{
	struct str text = worst->standby_behind.n
	                          ? arena_printf(a, "on %.*s, %.*s behind", STR_ARG(worst->standby),
	                                         STR_ARG(worst->standby_behind))
	                          : arena_printf(a, "not ready for %.*s", STR_ARG(worst->name));

	return worst->standby_error.n
	               ? arena_printf(a, "%s: %.*s", text.p, STR_ARG(worst->standby_error))
	               : text;
}

int failover_report(struct req *r, struct view_txn *t, struct project_volumes all,
                    struct project_report *out, struct err *e)
{
	struct object_tree state = object_tree_of(t, &r->arena);
	int64_t oldest_ns = INT64_MAX;
	struct err why;

	for (size_t i = 0; i < all.n; i++) {
		const struct volume *v = &all.v[i].volume;
		struct project_volume_report *it = &out->volumes.v[i];
		int64_t before_ns = oldest_ns;

		it->quota = volume_quota(v);
		it->can_fail_over = failover_covers(v, out->name);
		it->fails_over = it->can_fail_over && volume_follows_project(&v->options);
		it->failover_obstacle = obstacle_of(&all.v[i], out->name);
		if (it->fails_over && v->node.n && standby_add(state, v, it, &oldest_ns, e))
			return -1;
		if (oldest_ns < before_ns)
			out->standby = standby_text(&r->arena, it);
	}
	if (failover_check_managers(state, &why))
		out->failover_refusal = arena_str(&r->arena, str_of(why.msg));
	return lost_writes_add(state, who(r)->login, out, e);
}
