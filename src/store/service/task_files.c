#include "store/service/task_files.h"

#include "model/service/service.h"
#include "store/volume/places.h"

bool task_keeps_files(struct object_tree state, const struct container *ct)
{
	struct service s = { 0 };
	struct task t = { 0 };
	bool is_suspended = ct->task.dormant && !ct->task.retired;
	struct err damaged;

	if (!ct->task.id.n || (ct->want != WANT_RUNNING && !is_suspended) ||
	    state_get(state, service_key(state.a, ct->account, ct->task.service), service_fields,
	              &s, &damaged) <= 0)
		return false;
	if (!s.spec.compose || s.spec.mode != MODE_REPLICATED || s.spec.replicas != 1 ||
	    s.spec.scale.max)
		return false;
	return state_get(state, task_key(state.a, ct->account, s.id, ct->task.id), task_fields, &t,
	                 &damaged) > 0 &&
	       (t.goal == GOAL_RUN || is_suspended) &&
	       (str_eq(t.template, s.spec.template) || s.status.state == UPDATE_PAUSED ||
	        s.status.state == ROLLBACK_PAUSED);
}

bool task_moves_alone(struct object_tree state, const struct container *ct)
{
	struct reach reach;
	struct err damaged;

	return task_keeps_files(state, ct) &&
	       reach_read(state, ct, REACH_ELSEWHERE, &reach, &damaged) == 0 &&
	       reach.cost == REACH_FREE;
}
