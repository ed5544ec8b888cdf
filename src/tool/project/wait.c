/* `triton project wait` and `cancel`. */
#include "tool/project/verbs.h"

#include "base/clock.h"
#include "model/messages.h"

#include <errno.h>

#define ADOPTION_MS (3 * ADOPTION_DELAY_SECONDS * INT64_C(1000))
#define POLL_MS     500

static bool is_left_to_older_client(const struct json *history)
{
	return !json_has(history, "record/operation") &&
	       (json_at(history, "base") || json_has(history, "record/removing"));
}

/* The deploy of a client of 0.7.0 is no operation, unless that client leaves it unfinished. */
static int older_client_await(struct deploy *d, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + ADOPTION_MS;

	if (is_left_to_older_client(d->dc.history))
		deploy_say(d, "Waiting for the deploy of an older client");
	while (is_left_to_older_client(d->dc.history)) {
		if (json_has(d->dc.history, "locked"))
			until_ms = clock_mono_ms() + ADOPTION_MS;
		if (clock_mono_ms() > until_ms)
			return err_set(e, ETIMEDOUT,
			               "it has not ended; see `triton project show %s`",
			               d->project.name);
		clock_sleep_ms(POLL_MS);
		if (!(d->dc.history = history_read(&d->dc, e)))
			return -1;
	}
	return 0;
}

static int operation_find(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;

	if (!remote_has_operations(&d->dc))
		return err_set(e, ENOTSUP, "this " MSG_UPGRADE_UNFINISHED);
	if (older_client_await(d, e))
		return -1;
	return json_at(d->dc.history, "operation") ? 0 : project_shown_read(c, e);
}

int project_wait(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;

	if (operation_find(c, e))
		return -1;
	if (json_at(d->dc.history, "operation"))
		return deploy_follow(d, json_int(d->dc.history, "operation/number"), e);
	RESULT_SET(c, "outcome", "'unchanged'");
	deploy_say(d, "%s has had no operation", d->project.name);
	return 0;
}

int project_cancel(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;
	int64_t number;

	if (d->dry_run)
		return err_set(e, EINVAL,
		               "cancel has no plan; `triton project show` lists the steps");
	if (operation_find(c, e))
		return -1;
	if (!(number = json_int(d->dc.history, "record/operation")))
		return err_set(e, ENOENT,
		               "no operation of %s runs; `triton deploy --rollback` returns to the "
		               "release before",
		               d->project.name);
	if (operation_mark(d, number, "cancelled", e))
		return -1;
	if (deploy_follow(d, number, e) == 0)
		return err_set(e, EBUSY, "it was too late to cancel operation %lld, which is done",
		               (long long)number);
	if (!json_is(d->operation, "phase", "gone-back"))
		return -1;
	deploy_say(d, "%s", e->msg);
	return 0;
}
