#include "deploy/run.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "deploy/tree.h"

#include <errno.h>

#define LAST_LINES   "20"
#define WARNINGS_MAX 50
#define ERROR_MAX    2000
#define REPORT_MS    2000 /* between two reports that only say what it waits for */
#define RETRY_MS     500
#define OUTAGE_MS    60000
/* So many drivers have stopped that the operation itself may be the cause. */
#define TERMS_FORWARD 30
#define TERMS_MAX     40

static const struct run_kind kinds[OPERATION_KINDS] = {
	[OPERATION_DEPLOY] = { .save = phase_save },
	[OPERATION_ROLLBACK] = { .save = phase_save, .returns = true },
	[OPERATION_RESTORE] = { restore_save, restore_go_back, .returns = true,
	                        .exchanges_data = true, .deciding_phase = PHASE_SWITCHING },
	[OPERATION_SNAPSHOT] = { .save = snapshot_save,
	                         .go_back = snapshot_go_back,
	                         .deciding_phase = PHASE_SAVING },
	[OPERATION_FAILOVER] = { .go_back = failover_go_back },
};

const struct run_kind *run_kind(const struct run *r)
{
	return &kinds[r->op.kind];
}

/* --- the log --- */

struct str run_keep(struct run *r, struct str text)
{
	return arena_str(&r->lasting, text);
}

/* No character is cut in two. */
static struct str line_keep(struct run *r, struct str text)
{
	size_t n = OPERATION_LINE_MAX;

	while (n && n < text.n && (text.p[n] & 0xc0) == 0x80)
		n--;
	return run_keep(r, str_head(text, n));
}

void run_log(struct run *r, enum line_kind kind, const char *task, struct str text)
{
	struct operation_progress *p = &r->op.progress;
	const struct operation_line line = {
		{ agreed_now_ns() }, kind, line_keep(r, text), run_keep(r, str_of(task))
	};

	if (p->log.n == OPERATION_LINES_MAX) {
		memmove(p->log.v, p->log.v + 1, --p->log.n * sizeof line);
		p->lines_dropped++;
	}
	p->log.v[p->log.n++] = line;
	r->is_dirty = true;
}

void run_note_done(struct run *r, struct strs *list, struct str what)
{
	if (strs_has(list, what))
		return;
	strs_add(&r->lasting, list, run_keep(r, what));
	r->is_dirty = true;
}

void run_warn(struct run *r, struct str text)
{
	struct strs *all = &r->op.progress.warnings;

	text = line_keep(r, text);
	if (all->n < WARNINGS_MAX && !strs_has(all, text))
		strs_add(&r->lasting, all, text);
}

void run_set_activity(struct run *r, struct str text)
{
	if (str_eq(text, r->op.progress.activity) || clock_mono_ms() - r->reported_ms < REPORT_MS)
		return;
	r->op.progress.activity = line_keep(r, text);
	r->is_dirty = true;
}

void run_blame(struct run *r, const char *text)
{
	struct str *error = &r->op.progress.error;

	*error = str_head(
		arena_printf(&r->lasting, "%.*s%s%s", STR_ARG(*error), error->n ? ". " : "", text),
		ERROR_MAX);
}

void run_log_output(struct run *r, const char *key, const struct json *task)
{
	const char *id = json_text(task, "ID");
	auto_arena a = ARENA_INIT;
	struct strs lines;
	struct err e;

	if (!task)
		return;
	if (task_output_read(&r->dc, &a, id, LAST_LINES, &lines, &e))
		run_say(r, "%s: its output cannot be read: %s", key, e.msg);
	for (size_t i = 0; i < lines.n; i++)
		run_log(r, LINE_OUTPUT, id,
		        arena_printf(&a, "  %s | %.*s", key, STR_ARG(lines.v[i])));
}

/* --- reporting and waiting --- */

static int stop(struct run *r)
{
	r->is_stopped = true;
	return -1;
}

static int refuse_stopped(struct err *e)
{
	return err_set(e, ESTALE, "the driver has lost the data center, or the operation");
}

int run_report(struct run *r, struct err *e)
{
	if (r->is_stopped)
		return refuse_stopped(e);
	r->is_dirty = false;
	r->reported_ms = clock_mono_ms();
	return r->report(r, e) ? stop(r) : 0;
}

static bool is_cancelled(const struct run *r)
{
	return r->op.cancelled_by.n && r->op.progress.phase != PHASE_FINISHING &&
	       operation_may_go_back(r->op.kind, r->op.progress.phase);
}

static int refuse_cancelled(const struct run *r, struct err *e)
{
	return err_set(e, ECANCELED, "%.*s has cancelled it", STR_ARG(r->op.cancelled_by));
}

int run_pause(struct run *r, int ms, struct err *e)
{
	if ((r->is_dirty || r->is_stopped) && run_report(r, e))
		return -1;
	if (r->wait(r, ms, e))
		return stop(r);
	return is_cancelled(r) ? refuse_cancelled(r, e) : 0;
}

/* Going back must not be left halfway, nor a restore whose data has gone back. */
static bool may_fall_back(const struct run *r)
{
	const struct operation_progress *p = &r->op.progress;

	return r->is_denied && !p->as_account &&
	       (p->phase == PHASE_GOING_BACK ||
	        (run_kind(r)->exchanges_data && p->phase >= PHASE_INSTALLING));
}

bool run_is_interrupted(const struct run *r, const struct err *e)
{
	return r->is_stopped || e->code == ECANCELED || remote_is_outage(e) || may_fall_back(r);
}

struct json *run_post(struct run *r, const char *below, struct json *body, struct err *e)
{
	json_set(r->dc.a, body, "holder", json_string(r->dc.a, r->holder));
	return remote_send(&r->dc, "POST", project_target(&r->dc, below), body, e);
}

static int remote_pause(struct remote *dc, int ms, struct err *e)
{
	return run_pause((struct run *)dc, ms, e);
}

/* --- the phases --- */

static int save_any(struct run *r, struct err *e)
{
	return run_kind(r)->save(r, e);
}

static phase_fn *const phases[PHASE_DONE] = {
	[PHASE_VERIFYING] = phase_verify,
	[PHASE_COPYING] = phase_copy,
	[PHASE_STAGING] = restore_stage,
	[PHASE_STOPPING] = restore_stop,
	[PHASE_SAVING] = save_any,
	[PHASE_SWITCHING] = restore_switch_over,
	[PHASE_INSTALLING] = restore_install,
	[PHASE_ROLLING_OUT] = phase_roll_out,
	[PHASE_CHECKING] = phase_check,
	[PHASE_FINISHING] = phase_finish,
	[PHASE_REMOVING] = phase_remove,
	[PHASE_GATHERING] = failover_gather,
	[PHASE_REPLICATING] = failover_replicate,
	[PHASE_GOING_BACK] = phase_go_back,
};

/* A restore may have switched already, and a snapshot may be listed. Only the phase itself finds
 * that out, so it decides whether a cancellation comes in time. */
static bool may_be_too_late(const struct run *r)
{
	return r->op.progress.phase == run_kind(r)->deciding_phase;
}

static int phase_run(struct run *r, struct err *e)
{
	int64_t phase = r->op.progress.phase;

	r->dc.history = (struct history){ 0 }; /* its arena is gone */
	if (r->op.term > (operation_may_go_back(r->op.kind, phase) ? TERMS_FORWARD : TERMS_MAX))
		return err_set(e, EIO, "it was interrupted %lld times", (long long)r->op.term - 1);
	if (is_cancelled(r) && !may_be_too_late(r))
		return refuse_cancelled(r, e);
	r->dc.stack = (struct stack){ 0 };
	r->dc.origin = r->request.origin.n ? arena_cstr(r->dc.a, r->request.origin) : NULL;
	if (remote_read(&r->dc, e) == 0)
		return phases[phase](r, e);
	/* The cancellation has only cut the wait for an answer short. */
	if (e->code == ECANCELED && may_be_too_late(r))
		return err_set(e, EAGAIN, "the data center does not answer");
	return -1;
}

/* The services of a restore start whatever has failed, since they wait for their volumes. */
static int64_t phase_after_failure(const struct run *r)
{
	int64_t phase = r->op.progress.phase;

	if (operation_may_go_back(r->op.kind, phase))
		return PHASE_GOING_BACK;
	if (run_kind(r)->exchanges_data && phase < PHASE_FINISHING)
		return phase == PHASE_INSTALLING ? PHASE_ROLLING_OUT : PHASE_FINISHING;
	return PHASE_FAILED;
}

/* The way back has steps of its own, so what it needs of those that have run is kept apart. */
static void steps_note(struct run *r)
{
	struct operation_progress *p = &r->op.progress;

	for (const struct operation_step *s = p->steps.v; s < p->steps.v + p->steps.n; s++) {
		if (s->is_sent && (s->action == ACTION_REMOVE || s->in_the_way))
			run_note_done(r, &p->removed, s->service);
		if (s->is_sent && (!s->existed || s->in_the_way))
			run_note_done(r, &p->done.created, s->service);
		if (s->state == STEP_FAILED)
			ARENA_APPEND(&r->lasting, &p->failed, *s);
	}
	p->done.wrote_files |= p->refreshed.n > 0;
}

static int phase_enter(struct run *r, int64_t phase, struct err *e)
{
	struct operation_progress *p = &r->op.progress;

	if (phase == PHASE_COPYING && !r->request.copy.of.project.n)
		phase = operation_phase_after(r->op.kind, phase);
	if (phase == PHASE_GOING_BACK) {
		steps_note(r);
		p->steps = (struct operation_steps){ 0 };
		p->checked_out = p->refreshed = (struct strs){ 0 };
		if (p->has_begun && (!r->dc.history.is_read || r->dc.history.state.record.current))
			run_say(r, "Going back");
	}
	p->phase = phase == PHASE_DONE && p->error.n ? PHASE_FAILED : phase;
	p->activity = STR_NONE;
	r->is_resumed = false;
	return run_report(r, e);
}

/* Runs the phase once. It is tried again after an outage, for up to OUTAGE_MS. */
static int phase_attempt(struct run *r, struct err *e)
{
	struct operation_progress *p = &r->op.progress;
	int64_t next = phase_run(r, e);
	struct err cancelled;

	sync_disconnect(&r->dc.tree);
	if (r->is_stopped)
		return -1;
	if (next < 0 && may_fall_back(r)) {
		p->as_account = r->is_resumed = true;
		run_say(r, "%.*s lacks the right to finish, so the account's rights are used: %s",
		        STR_ARG(r->op.author.login), e->msg);
		return run_report(r, e);
	}
	r->outage_ms = next < 0 && remote_is_outage(e) ? r->outage_ms ?: clock_mono_ms() : 0;
	if (r->outage_ms && clock_mono_ms() - r->outage_ms < OUTAGE_MS) {
		r->is_resumed = true;
		return run_pause(r, RETRY_MS, &cancelled) && r->is_stopped ? -1 : 0;
	}
	r->outage_ms = 0;
	if (next < 0)
		run_blame(r, e->msg);
	return phase_enter(r,
	                   next < 0 ? phase_after_failure(r)
	                            : next ?: operation_phase_after(r->op.kind, p->phase),
	                   e);
}

/* --- the whole --- */

static void strs_reopen(struct arena *a, struct strs *list)
{
	struct strs decoded = *list;

	*list = (struct strs){ 0 };
	for (size_t i = 0; i < decoded.n; i++)
		strs_add(a, list, decoded.v[i]);
}

/* What has been decoded has no room to grow, and no NUL at its end. */
static void run_open(struct run *r)
{
	struct operation_progress *p = &r->op.progress;
	const struct operation_line *decoded = p->log.v;

	r->dc.project = arena_cstr(&r->lasting, r->op.project);
	r->dc.pause = remote_pause;
	r->dc.untouched = r->request.untouched;
	r->reported_ms = clock_mono_ms();
	p->log.v = arena_new_n(&r->lasting, struct operation_line, OPERATION_LINES_MAX);
	for (size_t i = 0; i < p->log.n && i < OPERATION_LINES_MAX; i++)
		p->log.v[i] = decoded[i];
	for (struct operation_step *s = p->steps.v; s < p->steps.v + p->steps.n; s++) {
		s->service = run_keep(r, s->service);
		s->name = run_keep(r, s->name);
	}
	strs_reopen(&r->lasting, &p->warnings);
	strs_reopen(&r->lasting, &p->checked_out);
	strs_reopen(&r->lasting, &p->refreshed);
	strs_reopen(&r->lasting, &p->removed);
	strs_reopen(&r->lasting, &p->done.snapshots);
	strs_reopen(&r->lasting, &p->done.stopped);
	strs_reopen(&r->lasting, &p->done.created);
}

int operation_run(struct run *r, struct err *e)
{
	int rc = 0;

	run_open(r);
	r->goal = json_parse(&r->lasting, r->request.deploy.goal.json, NULL);
	while (!rc && !operation_has_ended(&r->op)) {
		auto_arena a = ARENA_INIT;

		r->dc.a = &a;
		rc = phase_attempt(r, e);
		r->dc.a = &r->lasting;
	}
	return rc;
}

int sites_verify(struct run *r, struct err *e)
{
	struct err unreported;
	int rc;

	run_open(r);
	rc = sites_check(r, false, e);
	run_report(r, &unreported);
	return rc ? -1 : 0;
}
