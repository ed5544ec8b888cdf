/* The simulation runs whole operations (test/sim/year_deploys.c). These cases are too rare there.
 */
#include "deploy/run.h"

#include "unit/test.h"

#include <errno.h>

#define WAITS 5

static int waits;

static int lose_answer(struct remote *dc, const char *method, struct str target, struct str body,
                       struct err *e)
{
	(void)dc, (void)method, (void)target, (void)body;
	return err_set(e, ECONNRESET, "no answer");
}

static int report(struct run *r, struct err *e)
{
	(void)r, (void)e;
	return 0;
}

static int wait_a_while(struct run *r, int ms, struct err *e)
{
	(void)r, (void)ms;
	return ++waits < WAITS ? 0 : err_set(e, EAGAIN, "no quorum");
}

/* Returns the phase in which the driver leaves a cancelled operation whose API does not answer. */
static int64_t phase_after_outage(int64_t kind, int64_t phase)
{
	struct http_client http = { 0 };
	struct run r = {
		.dc = { .http = &http, .open = lose_answer, .is_patient = true },
		.op = { .project = STR("shop"), .kind = kind, .cancelled_by = STR("ann") },
		.request.deploy.goal.json = STR("{}"),
		.report = report,
		.wait = wait_a_while,
		.is_resumed = true,
	};
	struct err e;

	waits = 0;
	r.op.progress.phase = phase;
	CHECK(operation_run(&r, &e) < 0);
	arena_release(&r.lasting);
	return r.op.progress.phase;
}

TEST(a_cancelled_operation_goes_back_only_if_it_knows_that_it_can)
{
	CHECK_INT(phase_after_outage(OPERATION_RESTORE, PHASE_SWITCHING), PHASE_SWITCHING);
	CHECK_INT(phase_after_outage(OPERATION_SNAPSHOT, PHASE_SAVING), PHASE_SAVING);
	CHECK_INT(phase_after_outage(OPERATION_RESTORE, PHASE_SAVING), PHASE_GOING_BACK);
	CHECK_INT(phase_after_outage(OPERATION_DEPLOY, PHASE_ROLLING_OUT), PHASE_GOING_BACK);
}
