/* The phases of a restore that come before its rollout. store/project/restore.c has its commands.
 */
#include "deploy/run.h"

#include "base/clock.h"

#define POLL_MS   100
#define SWITCH_MS 1000

/* The label of the provisional snapshots that leave little to store during the pause. */
static const char *rehearsal_label(struct run *r)
{
	return snapshot_label(r->dc.a, RESTORE_SNAPSHOT, r->op.began.ns + NS_PER_MS);
}

int restore_go_back(struct run *r, struct err *e)
{
	(void)e;
	snapshots_discard(r, rehearsal_label(r));
	return 0;
}

static const struct json *order_send(struct run *r, const char *below, struct err *e)
{
	struct project_restore q = r->request.restore;
	auto_buf b = BUF_INIT(SIZE_MAX);

	q.undo = r->request.deploy.snapshot;
	json_encode(&b, project_restore_fields, &q);
	return run_post(r, below, json_parse(r->dc.a, buf_as_str(&b), NULL), e);
}

static int rehearse(struct run *r, struct err *e)
{
	for (struct str *volume = r->request.volumes.v;
	     volume < r->request.volumes.v + r->request.volumes.n; volume++) {
		run_say(r, "Saving most of %.*s before the pause", STR_ARG(*volume));
		if (snapshots_take_together(r, (struct strs){ volume, 1 }, rehearsal_label(r), e) ==
		    0)
			continue;
		if (r->is_stopped || r->op.cancelled_by.n)
			return -1;
		run_say(r, "The pause may be longer: %s", e->msg);
	}
	return 0;
}

/* All that takes long and needs no pause. */
int restore_stage(struct run *r, struct err *e)
{
	run_say(r, "Unpacking the data");
	if (!order_send(r, "/stage", e) ||
	    restores_await(r, r->request.restore.volumes, "staged", e) || rehearse(r, e) ||
	    deploy_record_begin(r, e))
		return err_wrap(e, "nothing has changed");
	return 0;
}

/* A finished job is not stopped, since starting it again would repeat it. A service that an
 * unfinished deploy has added is in no release, and goes. */
static int service_stop(struct run *r, const struct json *service, struct err *e)
{
	struct remote *dc = &r->dc;
	const struct json *spec = json_at(service, "Spec");
	const struct json *released = json_member(dc->history.current, service->name);
	const char *apply = arena_printf(dc->a, "/releases/%lld/apply",
	                                 (long long)dc->history.state.record.current)
	                            .p;

	if (service_has_finished(service) ||
	    (spec_runs_once(spec) && json_has(service, "Progress/settled")))
		return 0;
	if (released && spec_is_job(released) == spec_is_job(spec))
		return run_post(r, apply,
		                json_make(dc->a, "{'service':'%s','stopped':true}", service->name),
		                e)
		               ? 0
		               : -1;
	return remote_send(dc, "DELETE",
	                   target_of(dc->a, "/services/", json_text(service, "ID"), ""), NULL, e)
	               ? 0
	               : -1;
}

/* Each task has its grace period, which the data center ends. The site is down meanwhile, so the
 * wait ends as soon as the restore cannot succeed. */
static int tasks_await(struct run *r, struct err *e)
{
	struct str target = project_target(&r->dc, "");

	for (;;) {
		auto_arena a = ARENA_INIT;
		const struct json *now = remote_get(&r->dc, &a, target, e), *alive = NULL;

		if (now && restores_check_staged(r, r->request.restore.volumes, e))
			return -1;
		JSON_EACH (service, json_at(now, "services"))
			alive = json_has(service, "alive") ? service : alive;
		if (!alive)
			return now ? 0 : -1;
		run_set_activity(r,
		                 arena_printf(&a, "%s: still stopping", json_text(alive, "name")));
		if (run_pause(r, POLL_MS, e))
			return -1;
	}
}

/* Dependents are told first, so that the planner lets the others wait for them. */
int restore_stop(struct run *r, struct err *e)
{
	struct remote *dc = &r->dc;
	struct plan order =
		release_plan(dc->a, &dc->stack, release_of_stack(dc->a, &dc->stack), true);

	run_say(r, "Stopping the services");
	if (run_report(r, e))
		return -1;
	for (size_t i = order.steps.n; i-- > 0;)
		if (service_stop(r, order.steps.v[i].present, e))
			return -1;
	return tasks_await(r, e);
}

int restore_save(struct run *r, struct err *e)
{
	if (snapshots_take(r, r->request.volumes, arena_cstr(r->dc.a, r->request.deploy.snapshot),
	                   e)) {
		struct err cause;

		/* Doing without the snapshot is no remedy for a lost node. */
		if (!run_is_interrupted(r, e) &&
		    restores_check_staged(r, r->request.restore.volumes, &cause))
			return err_set(e, cause.code, "%s", cause.msg);
		return err_wrap(e, "there would be no way back (--no-snapshot does without)");
	}
	snapshots_discard(r, rehearsal_label(r));
	return 0;
}

static int switch_await(struct run *r, struct err *e)
{
	for (bool first = true; !run_pause(r, first ? 0 : SWITCH_MS, e); first = false) {
		const struct json *answer = order_send(r, "/switch", e);

		if (!answer || json_has(answer, "done"))
			return answer ? 0 : -1;
		if (first)
			run_say(r, "Waiting until nothing can run on the lost node any more");
	}
	return -1;
}

/* It goes back only if the switch is known not to have happened. */
int restore_switch_over(struct run *r, struct err *e)
{
	struct history now = r->dc.history;
	struct err unknown;

	if (!now.state.change.has_switched && switch_await(r, e)) {
		if (history_read(&r->dc, &now, &unknown))
			r->is_stopped = true;
		if (!now.state.change.has_switched)
			return -1;
	}
	r->op.progress.snapshot = r->request.deploy.snapshot;
	return 0;
}

int restore_install(struct run *r, struct err *e)
{
	return restores_await(r, r->request.restore.volumes, "installed", e)
	               ? err_wrap(e, "the restored data is not in place")
	               : 0;
}
