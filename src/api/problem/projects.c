/* The services that a restore has stopped want no tasks, so nothing else would report them. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "store/project/read.h"

int check_project_restore(struct problem_search *s, const void *record, struct err *e)
{
	const struct project_record *project = record;
	struct problem p = { project->account, STR("project"), .name = project->name,
		             .level = PROBLEM_CRITICAL, .wait = WAIT_NONE };
	struct object_tree state = object_tree_of(s->t, s->a);
	struct deploy_begin deploy;

	if (deploying_get(state, project->account, project->name, &deploy, e) < 0)
		return -1;
	if (!deploy.stops || project_lock_holds(project, s->now_ns))
		return 0;
	if (project_unfinished(state, project, &p.text, e))
		return -1;
	problem_report(s, p);
	return 0;
}
