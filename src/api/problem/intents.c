/* Long work that has failed after its client was gone, so that nobody has seen why. */
#include "api/problem/list.h"

#include "model/intent.h"

int check_intent(struct problem_search *s, const void *record, struct err *e)
{
	const struct intent *it = record;
	struct problem p = { it->account, STR("command"), .name = it->name,
		             .level = PROBLEM_WARNING, .wait = WAIT_NONE };

	(void)e;
	if (it->failed.ns && it->kind < INTENT_KINDS &&
	    s->now_ns - it->failed.ns < INTENT_FAILURE_NS)
		problem_reportf(s, p, "`%s` went on without its client, and has failed: %.*s",
		                intent_command(s->a, it).p, STR_ARG(it->error));
	return 0;
}
