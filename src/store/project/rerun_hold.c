/* What a due migration waits for, who waits for it, and what follows its success. See rerun.h. */
#include "store/project/rerun.h"

#include "base/find.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/project/deploy.h"
#include "model/volume/volume_default.h"
#include "store/cmd.h"
#include "store/project/data.h"
#include "store/service/task.h"
#include "store/volume/places.h"

#include <sys/param.h>

int project_services_read(struct command_env *c, struct str project, struct services *out,
                          struct err *e)
{
	auto_scan all =
		scan_readable(c, key_prefix(c->a, KEY_SERVICE, c->account), service_fields, e);
	struct service s;

	*out = (struct services){ 0 };
	while (project.n && SCAN_NEXT(&all, &s)) {
		if (s.removed || !str_eq(service_project(&s.spec), project))
			continue;
		rec_copy(c->a, service_fields, &s, &s);
		ARENA_APPEND(c->a, out, s);
	}
	return all.rc;
}

static int tasks_read(struct command_env *c, const struct service *s, struct tasks *out,
                      struct err *e)
{
	*out = (struct tasks){ 0 };
	return record_list(c, key_prefix(c->a, KEY_TASK, s->account, s->id), task_fields,
	                   sizeof *out->v, out, e);
}

/* --- what a migration that is due waits for --- */

/* Neither a global service nor a job that runs once shows that by its number of tasks. */
static bool are_all_stopped(const struct services *project)
{
	bool any = false;

	for (const struct service *s = project->v; s < project->v + project->n; s++) {
		if (mode_is_global(s->spec.mode) || service_runs_once(&s->spec))
			continue;
		if (s->spec.replicas || s->spec.scale.max)
			return false;
		any = true;
	}
	return any;
}

/* A deploy awaits the job before it starts the others, so those do not count once it may do that.
 */
static int project_obstacle(struct command_env *c, const struct service *job,
                            struct rerun_round *round, struct str *out, struct err *e)
{
	struct str name = service_project(&job->spec);
	struct backup_status backup = { 0 };
	struct project_change change;
	struct project_record p;
	bool before_switch;

	if (project_get(command_state(c), c->account, name, &p, e) < 0 ||
	    project_change_get(command_state(c), &p, &change, e) ||
	    txn_get(c->t, c->a, STR(KEY_BACKUP), backup_status_fields, &backup, e) < 0)
		return -1;
	before_switch = change.is_restore && !change.has_switched;
	round->facts.timeless = backup.restoring.n;
	if ((!change.has_begun || before_switch) && are_all_stopped(&round->project)) {
		round->facts.timeless |= !change.has_begun;
		*out = STR(RERUN_AWAITS_START);
	} else if (change.release && !before_switch &&
	           !migration_is_of_release(c, job, p.current) &&
	           !migration_is_of_release(c, job, change.release)) {
		*out = arena_printf(c->a, "it waits for the return to release %lld",
		                    (long long)change.release);
	}
	return 0;
}

static int dependency_obstacle(struct command_env *c, const struct service *job,
                               const struct services *project, struct str *out, struct err *e)
{
	struct str after = pairs_value(&job->spec.labels, LABEL_DEPLOY_AFTER);

	for (const struct service *s = project->v; !out->n && s < project->v + project->n; s++) {
		struct tasks all, up = { 0 };

		if (!str_lists(after, ',', s->spec.name) || str_eq(s->id, job->id))
			continue;
		if (tasks_read(c, s, &all, e))
			return -1;
		for (size_t i = 0; i < all.n; i++)
			if (!all.v[i].node.n || !place_lost(c, all.v[i].node))
				ARENA_APPEND(c->a, &up, all.v[i]);
		if (rerun_waits_for(job, s, &up, c->now_ns))
			*out = arena_printf(c->a, "it waits until %.*s is ready",
			                    STR_ARG(s->spec.name));
	}
	return 0;
}

static int job_obstacle(struct command_env *c, const struct service *job, struct rerun_round *round,
                        struct str *out, struct err *e)
{
	const struct job_rerun *it = &job->rerun;
	struct volume v = { 0 };

	if (project_obstacle(c, job, round, out, e) ||
	    txn_get(c->t, c->a, key_make(c->a, KEY_VOLUME, c->account, it->volume), volume_fields,
	            &v, e) < 0)
		return -1;
	if (!out->n && v.hold.n)
		*out = arena_printf(c->a, "it waits for the files of volume %.*s", STR_ARG(v.name));
	if (!out->n && it->not_before.ns > c->now_ns)
		*out = arena_printf(c->a, "it is tried again after a pause: %.*s",
		                    STR_ARG(it->error));
	return dependency_obstacle(c, job, &round->project, out, e);
}

/* --- holding --- */

static int containers_hold(struct command_env *c, const struct service *s, struct err *e)
{
	struct tasks all;

	if (tasks_read(c, s, &all, e))
		return -1;
	for (const struct task *t = all.v; t < all.v + all.n; t++) {
		struct container ct = { 0 };

		if (!t->container.n || task_has_ended(t))
			continue;
		if (container_load(c, t->container, &ct, e))
			return -1;
		ct.task.held = s->held.n;
		if (container_save(c, &ct, e))
			return -1;
	}
	return 0;
}

/* The caller saves the service. */
static int hold_follow(struct command_env *c, struct service *s, struct rerun_round *round,
                       struct err *e)
{
	const struct service *job = s->removed ? NULL : rerun_awaited(c->a, &round->project, s);
	bool was_held = s->held.n;

	round->facts.awaited = job;
	s->held = STR_NONE;
	if (!rerun_is_due(s))
		s->rerun.overdue = job && job->rerun.overdue;
	if (job)
		s->held = arena_printf(
			c->a, "it waits for the migration %.*s, which %s", STR_ARG(job->spec.name),
			job->rerun.overdue ? "has not succeeded on the present data"
					   : "runs again since the data has changed");
	if (rerun_is_due(s) && job_obstacle(c, s, round, &s->held, e))
		return -1;
	return was_held == (s->held.n > 0) ? 0 : containers_hold(c, s, e);
}

int project_services_hold(struct command_env *c, const struct services *project, struct str except,
                          struct err *e)
{
	for (struct service *s = project->v; s < project->v + project->n; s++) {
		struct rerun_round round = { .project = *project };
		struct str was = s->held;

		if (str_eq(s->id, except))
			continue;
		if (hold_follow(c, s, &round, e))
			return -1;
		if ((rerun_is_due(s) || !str_eq(was, s->held)) &&
		    (txn_put(c->t, service_key(c->a, s->account, s->id), service_fields, s, e) ||
		     service_due(c, s->account, s->id, c->now_ns, e)))
			return -1;
	}
	return 0;
}

/* --- after a success --- */

static int snapshot_hasten(struct command_env *c, const struct volume *v, struct err *e)
{
	struct str key = key_make(c->a, KEY_SNAPSHOT_PLAN, v->account, v->name);
	struct snapshot_plan plan = { .account = v->account, .volume = v->name };

	if (txn_get(c->t, c->a, key, snapshot_plan_fields, &plan, e) < 0)
		return -1;
	if (plan.due.ns)
		plan.due.ns = c->now_ns;
	else if (volume_follows_default(v))
		plan.turn.outdated.ns = c->now_ns;
	else
		return 0;
	return txn_put(c->t, key, snapshot_plan_fields, &plan, e);
}

/* A failover or the removal of a node would otherwise go back before the migration. */
static int snapshots_hasten(struct command_env *c, struct str project, struct err *e)
{
	const struct project_record p = { c->account, .name = project };
	struct project_volumes all;

	if (project_volumes_get(command_state(c), &p, &all, e))
		return -1;
	for (const struct project_volume *it = all.v; it < all.v + all.n; it++)
		if (it->has_files && it->places.n && snapshot_hasten(c, &it->volume, e))
			return -1;
	return 0;
}

/* --- a round of the planner --- */

int rerun_round_begin(struct command_env *c, struct service *s, struct rerun_round *round,
                      struct err *e)
{
	bool takes_part = service_is_migration(&s->spec) || s->rerun.due.ns || s->held.n ||
	                  pairs_get(&s->spec.labels, STR(LABEL_DEPLOY_AFTER));

	*round = (struct rerun_round){ .facts.was_open = job_run_is_open(&s->run) };
	if (!takes_part)
		return 0;
	if (!service_is_migration(&s->spec))
		s->rerun = (struct job_rerun){ 0 };
	return project_services_read(c, service_project(&s->spec), &round->project, e)
	               ?: hold_follow(c, s, round, e);
}

int rerun_round_end(struct command_env *c, struct rollout *r, struct rerun_round *round,
                    struct err *e)
{
	struct service *s = r->service, *stored = FIND_BY(&round->project, id, s->id);
	const struct service was = stored ? *stored : (struct service){ 0 };

	if (service_is_migration(&s->spec) && !s->removed && rerun_plan(r, &round->facts) &&
	    snapshots_hasten(c, service_project(&s->spec), e))
		return -1;
	if (rerun_is_due(&was) == rerun_is_due(s) && was.rerun.overdue == s->rerun.overdue)
		return 0;
	if (stored)
		*stored = *s;
	else
		ARENA_APPEND(c->a, &round->project, *s);
	return project_services_hold(c, &round->project, s->id, e);
}
