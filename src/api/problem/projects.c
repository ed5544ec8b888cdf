/* Operations that have gone wrong, of which nobody may have heard. And the services that a restore
 * has stopped want no tasks, so nothing else would report them. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "base/clock.h"
#include "base/find.h"
#include "base/version.h"
#include "store/project/read.h"

#define USUAL_PAUSE_NS (60 * NS_PER_SECOND)
#define SETBACK_NS     NS_PER_DAY

/* --- operations --- */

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

/* Each has a name of its own, so that a second one is sent while the first is still open. */
int check_operation(struct problem_search *s, const void *record, struct err *e)
{
	const struct project_record *project = record;
	struct problem p = { project->account, STR("operation"), .wait = WAIT_NONE };
	struct operation op;
	int found = project->current ? last_change_read(object_tree_of(s->t, s->a), project, &op, e)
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
	problem_reportf(s, p, "the %s of %.*s by %.*s has %s: %.*s. See `triton project wait %.*s`",
	                operation_noun(op.kind), STR_ARG(project->name), STR_ARG(op.author.login),
	                op.progress.phase == PHASE_FAILED ? "failed" : "gone back",
	                STR_ARG(str_head(op.progress.error, 1000)), STR_ARG(project->name));
	return 0;
}

/* --- what a client of 0.7.0 has left --- */

/* It is about to be finished, if every node knows operations. */
static bool is_in_hand(struct problem_search *s, const struct project_record *p)
{
	struct cluster dc = { 0 };

	return project_lock_holds(p, s->now_ns) ||
	       (view_cluster(s->t, s->a, &dc, NULL) == 1 && dc.records >= RECORDS_OPERATIONS &&
	        s->now_ns - p->lock_renewed.ns < USUAL_PAUSE_NS);
}

int check_project_deploy(struct problem_search *s, const void *record, struct err *e)
{
	const struct project_record *project = record;
	struct problem p = { project->account, STR("project"), .name = project->name,
		             .level = PROBLEM_CRITICAL, .wait = WAIT_NONE };
	struct object_tree state = object_tree_of(s->t, s->a);
	struct release_record release;
	struct stack_members members;
	struct deploy_begin deploy;
	struct str text;

	if (!project->current || is_in_hand(s, project))
		return 0;
	if (deploying_get(state, p.account, p.name, &deploy, e) < 0)
		return -1;
	if (!deploy.project.n || deploy.stops)
		return 0;
	if (project_unfinished(state, project, &text, e) ||
	    release_get(state, p.account, p.name, project->current, &release, e) ||
	    stack_members_read(state, p.account, p.name, &members, e))
		return -1;
	for (size_t i = 0; i < release.services.n; i++) {
		struct str name = release.services.v[i].name;

		if (!FIND_BY(&members, service.spec.name, name)) {
			problem_reportf(s, p, "its service %.*s is gone, and %.*s", STR_ARG(name),
			                STR_ARG(text));
			return 0;
		}
	}
	p.level = PROBLEM_WARNING;
	p.wait = WAIT_USUAL;
	p.text = text;
	problem_report(s, p);
	return 0;
}

int check_project_restore(struct problem_search *s, const void *record, struct err *e)
{
	const struct project_record *project = record;
	struct problem p = { project->account, STR("project"), .name = project->name,
		             .level = PROBLEM_CRITICAL, .wait = WAIT_NONE };
	struct object_tree state = object_tree_of(s->t, s->a);
	struct deploy_begin deploy;

	if (deploying_get(state, project->account, project->name, &deploy, e) < 0)
		return -1;
	if (!deploy.stops)
		return 0;
	if (is_in_hand(s, project)) {
		if (s->now_ns - project->deploy_began.ns < USUAL_PAUSE_NS)
			return 0;
		p.level = PROBLEM_WARNING;
		p.wait = WAIT_USUAL;
		p.text = STR(
			"its services were stopped for a restore, which is still under way; see "
			"`triton project show` and `triton volume list`");
	} else if (project_unfinished(state, project, &p.text, e)) {
		return -1;
	}
	problem_report(s, p);
	return 0;
}
