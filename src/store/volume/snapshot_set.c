#include "store/volume/snapshot_set.h"

#include "codec/rec.h"
#include "model/keys.h"
#include "model/project/project.h"
#include "store/state_walk.h"

/* 0: it has no schedule of its own. */
static int64_t rhythm_of(const struct volume *v)
{
	struct snapshot_schedule s = { 0 };

	if (volume_follows_project(&v->options))
		return -1;
	snapshot_schedule_parse(&v->options, &s, NULL);
	return s.interval_ns;
}

int volumes_scheduled_with(struct object_tree state, const struct volume *v, struct volume_set *out,
                           struct err *e)
{
	auto_state_walk all = { .state = state,
		                .prefix = key_prefix(state.a, KEY_VOLUME, v->account) };
	struct str project = volume_project(v);
	struct volume it;
	int more;

	*out = (struct volume_set){ 0 };
	if (!project.n) {
		ARENA_APPEND(state.a, out, *v);
		return 0;
	}
	while ((more = STATE_NEXT(&all, volume_fields, &it, e)) > 0) {
		if (!str_eq(it.node, v->node) || !str_eq(volume_project(&it), project) ||
		    rhythm_of(&it) != rhythm_of(v))
			continue;
		rec_copy(state.a, volume_fields, &it, &it);
		ARENA_APPEND(state.a, out, it);
	}
	return more;
}

struct str snapshot_taker(struct object_tree state, const struct volume *v,
                          const struct snapshot_plan *plan)
{
	struct node n = { 0 };

	if (plan->pending && plan->taker.n)
		state_get(state, key_make(state.a, KEY_NODE, plan->taker), node_fields, &n,
		          &(struct err){ 0 });
	return n.id.n && !str_is(n.state, "lost") ? n.id : v->node;
}

int volumes_requested_with(struct object_tree state, const struct volume *v,
                           const struct snapshot_plan *plan, struct volume_set *out, struct err *e)
{
	*out = (struct volume_set){ 0 };
	if (!strs_has(&plan->with, v->name))
		ARENA_APPEND(state.a, out, *v);
	for (const struct str *name = plan->with.v; name < plan->with.v + plan->with.n; name++) {
		struct snapshot_plan other = { 0 };
		struct volume it = { 0 };

		if (state_get(state, key_make(state.a, KEY_VOLUME, v->account, *name),
		              volume_fields, &it, e) < 0 ||
		    state_get(state, key_make(state.a, KEY_SNAPSHOT_PLAN, v->account, *name),
		              snapshot_plan_fields, &other, e) < 0)
			return -1;
		if (other.pending && str_eq(other.name, plan->name) &&
		    str_eq(snapshot_taker(state, &it, &other), snapshot_taker(state, v, plan)))
			ARENA_APPEND(state.a, out, it);
	}
	return 0;
}
