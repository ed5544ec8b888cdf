/* The restore of a project is a deploy that goes back, with these steps:
 *
 *     stage     each volume's restore unpacks and verifies, while the services run
 *     begin     the services stop, and get the snapshots for the way back
 *     switch    all restores switch, and the release becomes the current one
 *     end       that release has started
 *
 * The restores give up if the lock is lost before the switch. So wherever it is interrupted, the
 * current release is the one that belongs to the data. */
#include "store/project/port_choices.h"
#include "store/project/project.h"

#include "store/project/mixed.h"

#include "store/project/data.h"
#include "store/project/rerun.h"
#include "store/volume/restore.h"

#include <errno.h>

static bool is_planned(struct arena *a, const struct restore_plan *plan,
                       const struct project_restore *q)
{
	return plan->taken.ns == q->taken.ns &&
	       str_eq(strs_join(a, &plan->volumes, ' '), strs_join(a, &q->volumes, ' '));
}

/* The driver of an operation may have died before it heard the answer. */
static bool is_staging(struct command_env *c, const struct project_restore *q)
{
	struct volume_restore r = { 0 };

	return q->volumes.n && volume_name_check(q->volumes.v[0], NULL) == 0 &&
	       restore_load(c, q->volumes.v[0], &r, NULL) > 0 && restore_is_running(&r) &&
	       str_eq(r.holder, q->holder);
}

COMMAND(cmd_project_stage)
{
	const struct project_restore *q = in;
	struct restore_plan plan;
	struct project_record p;

	if (project_load_locked(c, q->project, q->holder, &p, e))
		return -1;
	if (is_staging(c, q))
		return 0;
	if (restore_plan_make(command_state(c), &p, q->snapshot, &plan, e))
		return -1;
	if (!is_planned(c->a, &plan, q))
		return err_set(e, EBUSY,
		               "the volumes or the backups of %.*s have changed since the plan was "
		               "made; try again",
		               STR_ARG(p.name));
	for (const struct str *name = q->volumes.v; name < q->volumes.v + q->volumes.n; name++) {
		struct volume_restore r = {
			.volume = *name,
			.snapshot = arena_printf(c->a, "%.*s@%.*s", STR_ARG(*name),
			                         STR_ARG(q->snapshot)),
			.taken = plan.taken,
			.from_backup = !q->snapshot.n,
			.backup = plan.backup,
			.project = p.name,
			.holder = q->holder,
		};

		if (restore_begin(c, &r, e))
			return -1;
	}
	return 0;
}

static int volume_switch(struct command_env *c, struct str volume, struct str holder, struct err *e)
{
	struct volume_restore r = { 0 };

	if (volume_name_check(volume, e) || restore_load(c, volume, &r, e) < 0)
		return -1;
	if (r.failover && !str_eq(r.holder, holder))
		return err_set(e, EBUSY,
		               "the node of %.*s was lost, and its failover has taken the place of "
		               "this restore",
		               STR_ARG(volume));
	if (!str_eq(r.holder, holder) || !restore_is_running(&r) || !r.staged || r.switched)
		return err_set(e, EBUSY, "the restore of %.*s is not ready%s%.*s", STR_ARG(volume),
		               r.error.n ? ": " : "", STR_ARG(r.error));
	return restore_switch(c, &r, e);
}

/* The phase passes in the same transaction, so it says whether the data has gone back. */
static int switch_note(struct command_env *c, struct operation *op, struct deploy_begin deploy,
                       struct str undo, struct err *e)
{
	deploy = deploy_of_operation(c, op, &deploy);
	deploy.snapshot = undo;
	deploy.restored = true;
	if (!records_known(c, RECORDS_0_9))
		return deploying_publish(c, &deploy, e);
	op->progress.phase = PHASE_INSTALLING;
	op->progress.snapshot = undo;
	return operation_save(c, op, e);
}

COMMAND(cmd_project_switch)
{
	const struct project_restore *q = in;
	struct operation_request request;
	struct project_change change;
	struct project_record p;
	struct operation op;
	int64_t data_release;

	if (project_load_locked(c, q->project, q->holder, &p, e) ||
	    project_change_get(command_state(c), &p, &change, e))
		return -1;
	if (!change.is_restore)
		return err_set(e, EINVAL, "no restore of %.*s has begun", STR_ARG(p.name));
	if (change.has_switched) /* the answer was lost */
		return 0;
	data_release = snapshot_data_release(&p, q->snapshot); /* the next one may displace it */
	if (operation_load_running(c, &p, &op, &request, e) ||
	    (q->undo.n && project_snapshot_add(c, &p, q->undo, e)))
		return -1;
	for (size_t i = 0; i < q->volumes.n; i++)
		if (volume_switch(c, q->volumes.v[i], q->holder, e))
			return -1;
	project_return_to(command_state(c), &p, change.release);
	return switch_note(c, &op, request.deploy, q->undo, e)
	               ?: reruns_follow_switch(c, &p, data_release, q, e)
	               ?: project_configs_remove(c, p.name, e) ?: project_save(c, &p, e);
}
