/* The driver of admin/project/operation_driver.c without its thread and its sockets. It runs
 * operation_run(), whose requests go to the program's endpoints, and each of its waits is a tick.
 * Any report or request may be the last of a driver, and then another goes on from the record. */
#include "sim/year.h"

#include "api/project/operations.h"
#include "deploy/run.h"
#include "store/project/read.h"

#include <errno.h>

#define FAULTS_MAX      6  /* in one operation */
#define CHANGE_ODDS     5  /* one in so many reports and changes meets a fault */
#define READ_ODDS       60 /* likewise for reads */
#define OPERATION_MS    300000
#define USUAL_CALLS     100  /* of a deploy */
#define OPERATION_CALLS 5000 /* more mean that it spins without a wait */

enum fault {
	NO_FAULT,
	DIES_BEFORE,  /* the call has no effect */
	DIES_AFTER,   /* it has, but the driver never learns that */
	LOSES_ANSWER, /* likewise, but the driver lives on, and repeats the phase */
	IS_REPLACED,  /* another claims the operation first, which this one does not know */
	FAULT_KINDS
};

/* What outlasts the drivers of one operation. */
struct watch {
	struct str project;
	int64_t number, until_ms;
	int calls, faults;
	int calm_calls;       /* come first, so that the late phases get faults too */
	int cancel_call;      /* before which its owner cancels it, or 0 */
	int64_t cancelled_in; /* the phase in which that was accepted, or 0 */
	struct strs changes;  /* that the API has accepted */
};

struct driver {
	struct run run; /* first, so that its callbacks find the driver */
	struct watch *watch;
	struct operation_fence fence;
	struct http_client http;
	bool is_dead, is_replaced;
};

static struct operation record_of(const struct watch *w, struct arena *a)
{
	struct operation op = { 0 };

	year_get(a, operation_key(a, STR(OWNER), w->project, w->number), operation_fields, &op);
	return op;
}

static bool is_running(const struct watch *w)
{
	struct operation op = record_of(w, &year.tick);

	return !operation_has_ended(&op);
}

static void claim(const struct watch *w)
{
	struct operation op = record_of(w, &year.tick);

	if (!AS_OWNER(host_named(op.node), CMD_OPERATION_CLAIM, operation_fence,
	              { w->project, op.number, op.term }))
		year_fail("no driver can take the operation over: %s", year.e.msg);
}

/* --- faults --- */

static void cancel(struct watch *w)
{
	year_trace("  its owner cancels it");
	if (told(AS_OWNER(NULL, CMD_OPERATION_MARK, operation_mark,
	                  { w->project, w->number, .cancelled = true })))
		w->cancelled_in = record_of(w, &year.tick).progress.phase;
}

/* Returns what is to go wrong with the call, and does what comes before it. */
static enum fault call_begin(struct driver *d, int odds)
{
	static const char *const names[FAULT_KINDS] = { "", "dies before", "dies after",
		                                        "loses the answer to",
		                                        "is replaced before" };
	struct watch *w = d->watch;
	enum fault fault;

	if (++w->calls == w->cancel_call)
		cancel(w);
	if (w->calls > OPERATION_CALLS || year.now_ms > w->until_ms)
		year_fail("the operation does not end; it is %s",
		          operation_phase_name(d->run.op.progress.phase));
	d->is_dead |= year.failed;
	if (d->is_dead || d->is_replaced || w->calls <= w->calm_calls || w->faults == FAULTS_MAX ||
	    year_chance(odds))
		return NO_FAULT;
	fault = (enum fault)(1 + year_chance(FAULT_KINDS - 1));
	if (fault == IS_REPLACED && !is_running(w))
		return NO_FAULT;
	year_trace("  its driver %s this:", names[fault]);
	w->faults++;
	d->is_dead = fault == DIES_BEFORE;
	d->is_replaced = fault == IS_REPLACED;
	if (d->is_replaced)
		claim(w);
	return fault;
}

/* Fails if the driver does not hear the answer. */
static int call_end(struct driver *d, enum fault fault, int64_t revision_before, struct err *e)
{
	if (d->is_replaced && year_revision() != revision_before)
		year_fail("a driver that was replaced has changed the state");
	d->is_dead |= fault == DIES_AFTER;
	return d->is_dead || fault == LOSES_ANSWER ? err_set(e, ECONNRESET, "no answer") : 0;
}

/* --- requests --- */

/* These only ask, wait for something, or stop a service that may have stopped already. */
static bool may_repeat(int64_t phase, struct str path)
{
	return str_ends(path, STR("/check")) || str_ends(path, STR("/stage")) ||
	       str_ends(path, STR("/switch")) || str_ends(path, STR("/remove")) ||
	       (phase == PHASE_STOPPING && str_ends(path, STR("/apply")));
}

static void change_note(struct driver *d, const char *method, struct str target, struct str body)
{
	const struct json *sent = body.n ? json_parse(&year.tick, body, NULL) : NULL;
	int64_t phase = d->run.op.progress.phase;
	struct str path, query, change;

	str_cut(target, '?', &path, &query);
	if (may_repeat(phase, path))
		return;
	change =
		arena_printf(&year.lasting, "%s: %s %.*s %s%s", operation_phase_name(phase), method,
	                     STR_ARG(path), json_text(sent, "Name"), json_text(sent, "service"));
	if (strs_has(&d->watch->changes, change))
		year_fail("this is done twice while %s", change.p);
	strs_add(&year.lasting, &d->watch->changes, change);
}

static int request_open(struct remote *dc, const char *method, struct str target, struct str body,
                        struct err *e)
{
	struct driver *d = (struct driver *)dc;
	bool is_change = strcmp(method, "GET") != 0;
	enum fault fault = call_begin(d, is_change ? CHANGE_ODDS : READ_ODDS);
	int64_t revision = year_revision();
	struct str header = arena_printf(&year.tick, OPERATION_HEADER ": " OWNER "/%.*s/%lld/%lld",
	                                 STR_ARG(d->fence.project), (long long)d->fence.number,
	                                 (long long)d->fence.term);
	int status = d->is_dead ? 0 : api_request(method, target, header, body);

	if (fault || (status && (is_change || status >= 400)))
		year_trace("  %s %.*s: %d %s", method, STR_ARG(target), status,
		           status >= 400 ? year.e.msg : "");
	if (is_change && status && status < 400)
		change_note(d, method, target, body);
	if (call_end(d, fault, revision, e))
		return -1;
	d->run.is_denied = status == 401 || status == 403;
	return status < 400 ? 0 : err_set(e, status == 503 ? EAGAIN : EIO, "%s", year.e.msg);
}

/* --- its record --- */

static int record_follow(struct driver *d, struct err *e)
{
	struct operation op = record_of(d->watch, &year.tick);

	if (operation_check_fence(&op, &d->fence, e))
		return -1;
	if (op.cancelled_by.n && !d->run.op.cancelled_by.n)
		d->run.op.cancelled_by = run_keep(&d->run, op.cancelled_by);
	return 0;
}

static int progress_report(struct run *r, struct err *e)
{
	struct driver *d = (struct driver *)r;
	enum fault fault = call_begin(d, CHANGE_ODDS);
	int64_t revision = year_revision();
	bool is_stored = !d->is_dead && AS_OWNER(NULL, CMD_OPERATION_REPORT, operation_report,
	                                         { d->fence, r->op.progress });

	if (fault || is_stored)
		year_trace("  report: %s %.*s", operation_phase_name(r->op.progress.phase),
		           STR_ARG(r->op.progress.error));
	if (call_end(d, fault, revision, e))
		return -1;
	if (!is_stored && year.e.code != ESTALE)
		year_fail("a report is refused: %s", year.e.msg);
	if (!is_stored)
		return err_set(e, year.e.code, "%s", year.e.msg);
	return operation_has_ended(&r->op) ? 0 : record_follow(d, e);
}

static int change_wait(struct run *r, int ms, struct err *e)
{
	struct driver *d = (struct driver *)r;

	if (d->is_dead)
		return err_set(e, ECONNRESET, "no answer");
	year_wait((ms + TICK_MS - 1) / TICK_MS);
	return record_follow(d, e);
}

/* Returns whether it has left the operation to a successor that has claimed it already. */
static bool driver_live(struct watch *w)
{
	struct driver d = { .watch = w };
	struct run *r = &d.run;
	struct arena *a = &r->lasting;
	struct err e;

	r->dc = (struct remote){ a, .http = &d.http, .open = request_open, .is_patient = true };
	r->report = progress_report;
	r->wait = change_wait;
	r->op = record_of(w, a);
	r->holder = operation_holder(a, &r->op).p;
	r->is_resumed = r->op.term > 1;
	year_get(a, operation_request_key(a, STR(OWNER), w->project), operation_request_fields,
	         &r->request);
	d.fence = (struct operation_fence){ w->project, w->number, r->op.term };
	if (operation_run(r, &e) == 0 && is_running(w))
		year_fail("a driver has ended, but not its operation");
	arena_release(a);
	return d.is_replaced;
}

struct driven operation_drive_to_end(struct str project, int64_t number, bool is_cancelled)
{
	struct watch w = { project, number, year.now_ms + OPERATION_MS,
		           .calm_calls = year_chance(2) ? 0 : year_chance(USUAL_CALLS),
		           .cancel_call = is_cancelled ? 1 + year_chance(USUAL_CALLS) : 0 };

	for (;;) {
		bool is_claimed = driver_live(&w);

		year_wait(year_chance(4) ? year_chance(2) : 15);
		if (year.failed || !is_running(&w))
			return (struct driven){ record_of(&w, &year.lasting), w.cancelled_in };
		if (!is_claimed)
			claim(&w);
	}
}
