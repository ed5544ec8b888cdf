/* `triton project wait` and `cancel`. */
#include "tool/project/verbs.h"

#include <errno.h>

static int operation_find(struct project_call *c, struct err *e)
{
	return c->deploy.dc.history.last.number ? 0 : project_shown_read(c, e);
}

int project_wait(struct project_call *c, struct err *e)
{
	struct deploy *d = &c->deploy;

	if (operation_find(c, e))
		return -1;
	if (d->dc.history.last.number)
		return deploy_follow(d, d->dc.history.last.number, e);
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
	if (!(number = d->dc.history.state.record.operation))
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
