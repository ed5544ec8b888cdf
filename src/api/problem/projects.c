/* The services that a restore has stopped want no tasks, and those that a deploy has removed for
 * their successors are gone, so nothing else would report them. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "base/clock.h"
#include "base/find.h"
#include "store/project/read.h"

#define USUAL_PAUSE_NS (60 * NS_PER_SECOND)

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

	if (!project->current || project_lock_holds(project, s->now_ns))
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
	if (project_lock_holds(project, s->now_ns)) {
		if (s->now_ns - project->deploy_began.ns < USUAL_PAUSE_NS)
			return 0;
		p.level = PROBLEM_WARNING;
		p.wait = WAIT_USUAL;
		p.text = STR(
			"its services were stopped for a restore, which is still under way; see "
			"what that command waits for, and `triton volume list`");
	} else if (project_unfinished(state, project, &p.text, e)) {
		return -1;
	}
	problem_report(s, p);
	return 0;
}
