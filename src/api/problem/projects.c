/* The services that a restore has stopped want no tasks, so nothing else would report them. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "base/clock.h"
#include "store/project/read.h"

#define USUAL_PAUSE_NS (60 * NS_PER_SECOND)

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
