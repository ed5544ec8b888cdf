/* The phases that turn a project's failover on or off (store/project/failover.h). */
#include "deploy/run.h"

#include "base/clock.h"

#include <errno.h>

#define POLL_MS     250
#define OBSTACLE_MS 30000 /* for which a snapshot or a standby may fail */

static const struct json *project_read(struct run *r, struct arena *a, struct err *e)
{
	return remote_get(&r->dc, a, project_target(&r->dc, ""), e);
}

static int move_await(struct run *r, const char *id, struct err *e)
{
	for (;;) {
		auto_arena a = ARENA_INIT;
		const struct json *m =
			remote_get(&r->dc, &a, target_of(&a, "/triton/v1/moves/", id, ""), e);

		if (!m)
			return -1;
		if (json_is(m, "state", "running")) {
			if (run_pause(r, POLL_MS, e))
				return -1;
		} else if (!json_has(m, "switched") || json_has(m, "error")) {
			return err_set(e, EIO, "the move of %s has ended as %s: %s",
			               json_text(m, "name"), json_text(m, "state"),
			               json_text(m, "error"));
		} else {
			return 0;
		}
	}
}

int failover_gather(struct run *r, struct err *e)
{
	const struct json *shown = project_read(r, r->dc.a, e);

	for (size_t moves = 0; shown && r->request.failover && json_has(shown, "volumes");
	     moves++) {
		const struct json *m =
			remote_send(&r->dc, "POST", project_target(&r->dc, "/gather"), NULL, e);

		if (!json_has(m, "id"))
			return m ? 0 : -1;
		if (moves > json_count(json_at(shown, "volumes")))
			return err_set(e, EBUSY, "something else keeps moving the volumes of %s",
			               r->dc.project);
		run_say(r, "Moving %s to %s", json_text(m, "name"), json_text(m, "target_name"));
		if (move_await(r, json_text(m, "id"), e))
			return -1;
	}
	return shown ? 0 : -1;
}

static int failover_set(struct run *r, bool on, struct err *e)
{
	return run_post(r, "/failover", json_make(r->dc.a, "{'on':%s}", JSON_BOOL_ARG(on)), e) ? 0
	                                                                                       : -1;
}

/* Returns the first volume whose standby has no snapshot since that time, or NULL. A standby begins
 * with whichever is the newest, and that may be minutes old. */
static const struct json *volume_awaited(const struct json *shown, int64_t since_ns)
{
	JSON_EACH (v, json_at(shown, "volumes")) {
		int64_t ns = 0;

		clock_parse(str_of(json_text(v, "standby_time")), &ns);
		if (json_has(v, "fails_over") && !json_is(v, "state", "empty") && ns <= since_ns)
			return v;
	}
	return NULL;
}

/* The first snapshot of a large volume takes as long as it takes. */
static int standbys_await(struct run *r, struct err *e)
{
	for (int64_t well_ms = clock_mono_ms();;) {
		auto_arena a = ARENA_INIT;
		const struct json *shown = project_read(r, &a, e);
		const struct json *v = volume_awaited(shown, r->op.began.ns);

		if (!v)
			return shown ? 0 : -1;
		if (!json_has(v, "standby_error"))
			well_ms = clock_mono_ms();
		if (clock_mono_ms() - well_ms > OBSTACLE_MS)
			return err_set(e, EIO, "%s gets no standby: %s", json_text(v, "name"),
			               json_text(v, "standby_error"));
		run_set_activity(
			r, arena_printf(&a, "Copying %s to its standby", json_text(v, "name")));
		if (run_pause(r, POLL_MS, e))
			return -1;
	}
}

/* `has_begun` says that the switch is to be put back after a failure. */
int failover_replicate(struct run *r, struct err *e)
{
	bool on = r->request.failover;

	r->op.progress.has_begun |= r->dc.history.state.record.failover != on;
	return run_report(r, e) ?: failover_set(r, on, e) ?: on ? standbys_await(r, e) : 0;
}

int failover_go_back(struct run *r, struct err *e)
{
	if (r->op.progress.has_begun && failover_set(r, !r->request.failover, e))
		return -1;
	return PHASE_GONE_BACK;
}
