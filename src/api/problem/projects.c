/* Operations that have gone wrong, of which nobody may have heard. And the services that a restore
 * has stopped want no tasks, so nothing else would report them. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "base/clock.h"
#include "base/find.h"
#include "model/project/deploy.h"
#include "store/project/read.h"

#define USUAL_PAUSE_NS (60 * NS_PER_SECOND)
#define SETBACK_NS     NS_PER_DAY

/* The last one that has ended, and that may have changed what runs. */
static int last_change_read(struct object_tree state, const struct project_record *p,
                            struct operation *op, struct err *e)
{
	int found = operation_get(state, p->account, p->name, 0, operation_head_fields, op, e);

	while (found > 0 && (!operation_has_ended(op) || op->kind == OPERATION_SNAPSHOT))
		found = op->number > 1 ? operation_get(state, p->account, p->name, op->number - 1,
		                                       operation_head_fields, op, e)
		                       : 0;
	return found;
}

/* What was still wrong after it had gone back may be over, and is otherwise a problem of its own.
 */
static struct str lasting_part(struct str error)
{
	const struct str ends[] = { STR(OPERATION_IS_BACK), STR(OPERATION_IS_UNCHANGED) };

	for (size_t i = 0; error.n && i < sizeof ends / sizeof *ends; i++) {
		const char *at = memmem(error.p, error.n, ends[i].p, ends[i].n);

		if (at)
			return str_head(error, (size_t)(at - error.p) + ends[i].n);
	}
	return error;
}

/* Each has a name of its own, so that a second one is sent while the first is still open. */
int check_operation(struct problem_search *s, const void *record, struct err *e)
{
	const struct project_record *project = record;
	struct problem p = { project->account, STR("operation"), .wait = WAIT_NONE };
	struct operation op;
	int found = project->current || project->first_has_failed
	                    ? last_change_read(object_tree_of(s->t, s->a), project, &op, e)
	                    : 0;

	if (found <= 0 || op.progress.phase == PHASE_DONE || op.dismissed ||
	    (op.cancelled_by.n && op.progress.phase == PHASE_GONE_BACK) ||
	    s->now_ns - op.ended.ns > SETBACK_NS ||
	    (project->periods.n &&
	     project->periods.v[project->periods.n - 1].since.ns > op.ended.ns &&
	     !project->operation))
		return found < 0 ? -1 : 0;
	p.name = arena_printf(s->a, "%.*s/%lld", STR_ARG(project->name), (long long)op.number);
	p.level = op.progress.phase == PHASE_FAILED ? PROBLEM_CRITICAL : PROBLEM_WARNING;
	problem_reportf(s, p, "the %s of %.*s has failed%s: %.*s. See `triton project wait %.*s`",
	                operation_noun(op.kind), STR_ARG(project->name),
	                op.progress.phase == PHASE_FAILED || !project->current
	                        ? ""
	                        : arena_printf(s->a, ", and release %lld runs again",
	                                       (long long)project->current)
	                                  .p,
	                STR_ARG(str_head(lasting_part(op.progress.error), 1000)),
	                STR_ARG(project->name));
	return 0;
}

int check_project_restore(struct problem_search *s, const void *record, struct err *e)
{
	const struct project_record *project = record;
	struct problem p = { project->account, STR("project"), .name = project->name,
		             .level = PROBLEM_WARNING, .wait = WAIT_USUAL };
	struct project_change change;

	if (project_change_get(object_tree_of(s->t, s->a), project, &change, e))
		return -1;
	if (change.is_restore && s->now_ns - project->deploy_began.ns >= USUAL_PAUSE_NS)
		problem_reportf(
			s, p,
			"its services were stopped for a restore, which is still under way; "
			"see `triton project show` and `triton volume list`");
	return 0;
}
