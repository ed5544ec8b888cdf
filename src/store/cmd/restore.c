/* The record of a restore in place and its transitions. */
#include "store/volume/restore.h"

#include "base/version.h"
#include "codec/rec.h"
#include "model/backup/backup_schedule.h"
#include "model/volume/binds.h"
#include "model/volume/volume_snapshot.h"
#include "store/account/account_limits.h"
#include "store/backup/restored.h"
#include "store/cmd.h"
#include "store/node/node_rescue.h"
#include "store/node/shutdown.h"
#include "store/node/worker.h"
#include "store/project/gather.h"
#include "store/project/project.h"
#include "store/project/rerun.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/migration.h"
#include "store/volume/node_volume.h"
#include "store/volume/places.h"
#include "store/volume/removed.h"
#include "store/volume/snapshot_list.h"

#include <errno.h>
#include <sys/param.h>

static struct str key_of(struct command_env *c, struct str account, struct str volume)
{
	return key_make(c->a, KEY_RESTORE, account, volume);
}

int restore_load(struct command_env *c, struct str volume, struct volume_restore *r, struct err *e)
{
	return txn_get(c->t, c->a, key_of(c, c->account, volume), volume_restore_fields, r, e);
}

static int save(struct command_env *c, const struct volume_restore *r, struct str *result,
                struct err *e)
{
	*result = rec_encode_arena(c->a, volume_restore_fields, r);
	return txn_put_raw(c->t, key_of(c, r->account, r->volume), *result, e);
}

int restore_put(struct command_env *c, const struct volume_restore *r, struct err *e)
{
	return save(c, r, &(struct str){ 0 }, e);
}

void restore_end(struct command_env *c, struct volume_restore *r, struct str error)
{
	r->state = r->installed ? STR("successful") : STR("failed");
	r->error = arena_str(c->a, str_head(error, ERR_MSG_MAX));
	r->finished.ns = c->now_ns;
}

static int check_volume(struct command_env *c, const struct volume *v, struct err *e)
{
	if (pairs_get(&v->options, STR("type")))
		return err_set(e, EINVAL,
		               "volume %.*s has a type; only ordinary volumes have snapshots",
		               STR_ARG(v->name));
	if (str_is(v->hold, HOLD_RESTORE))
		return volume_check_not_held(v, e);
	return volume_check_single(v, e) ? -1 : migrations_make_way(c, v->name, e);
}

/* It waits for a client or an operation that is gone. */
static bool is_abandoned(struct command_env *c, const struct volume_restore *r)
{
	struct project_record p;
	struct err unlocked;

	return r->project.n && !r->switched &&
	       (project_get(command_state(c), c->account, r->project, &p, &unlocked) <= 0 ||
	        !str_eq(r->holder, p.lock_holder) || !project_is_locked(c, &p));
}

/* What an earlier restore leaves to this one. */
static int inherit(struct command_env *c, const struct volume *v, struct volume_restore *r,
                   struct err *e)
{
	struct volume_restore old = { 0 };
	struct node target = { 0 };

	if (restore_load(c, v->name, &old, e) < 0 || node_get(c, old.target, &target, e) < 0)
		return -1;
	if (restore_is_running(&old) && target.id.n && !str_is(target.state, "lost") &&
	    !is_abandoned(c, &old))
		return err_set(e, r->failover ? EALREADY : EBUSY,
		               "volume %.*s is being restored already; see `triton volume list`",
		               STR_ARG(v->name));
	restore_settle_origin(&old);
	r->origin = old.origin;
	r->origin_installed = old.origin_installed;
	r->first_order = old.first_order;
	r->had_from = old.had_from;
	r->had_until = old.had_until;
	r->had_origin = old.had_origin;
	if (str_is(v->hold, HOLD_REPLACE))
		r->containers = old.containers;
	r->untouched =
		str_is(v->hold, HOLD_REPLACE) && old.origin.n &&
		(old.switched ? old.origin_installed.ns == old.switch_time.ns : old.untouched);
	if (v->node.n && !r->source_lost)
		r->kept = str_is(v->hold, HOLD_REPLACE) ? old.kept : r->id;
	return 0;
}

static int snapshots_supersede(struct command_env *c, struct volume_restore *r, struct err *e)
{
	struct volume_snapshots all;

	if (snapshots_list_own(command_state(c), c->account, r->volume, &all, e))
		return -1;
	if (all.n)
		r->first_order = MAX(r->first_order, all.v[all.n - 1].order + 1);
	return 0;
}

/* Its own files come back whatever the limit says, so that no failover waits for that. */
static bool is_copy_of_another(struct command_env *c, const struct volume_restore *r)
{
	return r->snapshot.n && !r->failover && !r->from_backup && !r->from_tree &&
	       !str_starts(r->snapshot, arena_printf(c->a, "%.*s@", STR_ARG(r->volume)));
}

int restore_begin(struct command_env *c, struct volume_restore *q, struct err *e)
{
	struct volume_restore r = {
		.id = str_head(alloc_id(c), 32),
		.account = c->account,
		.volume = q->volume,
		.snapshot = q->snapshot,
		.taken = q->taken,
		.failover = q->failover,
		.from_backup = q->from_backup,
		.backup = q->backup,
		.from_tree = q->from_tree,
		.project = q->project,
		.holder = q->holder,
		.set = q->set,
		.actor = c->actor,
		.disk = q->disk,
		.removed = q->removed,
		.switched = q->switched,
		.recorded = q->switched,
		.state = STR("running"),
		.created.ns = c->now_ns,
	};
	struct volume v = { 0 };
	struct node home = { 0 };
	struct project_record owner;

	if (volume_load(c, q->volume, &v, e) || node_get(c, v.node, &home, e) < 0 ||
	    project_get(command_state(c), c->account, volume_name_project(v.name), &owner, e) < 0)
		return -1;
	r.folder = r.from_tree && !owner.has_volume ? q->folder : owner.folder;
	if (r.from_backup)
		r.snapshot = arena_printf(c->a, BACKUP_JOB "@%.*s", STR_ARG(r.id));
	r.source = r.target = v.node;
	r.source_name = r.target_name = home.name;
	r.source_lost = str_is(home.state, "lost");
	if (r.removed.n) {
		r.target = q->target;
		r.target_name = q->target_name;
	}
	if (r.failover && (!r.source_lost || !str_eq(q->source, v.node)))
		return err_set(e, EALREADY, "the node of volume %.*s is not lost", STR_ARG(v.name));
	if (is_copy_of_another(c, &r) && account_check_disk_room(c, e))
		return -1;
	if (!v.disk &&
	    r.disk) { /* no container has used it, so it gets the quota of its snapshot */
		v.disk = r.disk;
		if (volume_save(c, &v, e))
			return -1;
	}
	if (check_volume(c, &v, e) || inherit(c, &v, &r, e))
		return -1;
	if (r.set.n) {
		r.target = r.target_name = STR_NONE; /* the set chooses */
	} else if (shutdown_check_failover(c, &r, e) ||
	           (!r.removed.n && (r.source_lost || !r.source.n) &&
	            restore_choose_target(c, &r, e))) {
		if (!r.failover)
			return -1;
		restore_end(c, &r, str_of(e->msg)); /* the owner reads it in the record */
	}
	*q = r;
	if (restore_put(c, &r, e))
		return -1;
	return node_needs_rescue(&home) && !r.failover ? restore_anonymous_volumes(c, &r, e) : 0;
}

COMMAND(cmd_restore_begin)
{
	struct volume_restore *r = in;
	struct volume v = { 0 };
	int rc;

	r->removed = r->project = r->set = STR_NONE;
	r->switched = r->from_tree = false;
	if (volume_load(c, r->volume, &v, e))
		return -1;
	if (r->with.n)
		rc = rescue_set_begin(c, r, e);
	else if (r->failover && volume_fails_over_with_project(&v) && records_known(c, RECORDS_0_9))
		rc = failover_set_begin(c, &v, r, e);
	else
		rc = restore_begin(c, r, e);
	if (rc)
		return -1;
	*result = rec_encode_arena(c->a, volume_restore_fields, r);
	return 0;
}

static int step_switch(struct command_env *c, struct volume_restore *r, struct err *e)
{
	struct pair attributes[] = { { STR("snapshot"), r->snapshot },
		                     { STR("from"), r->source },
		                     { STR("to"), r->target } };
	struct volume v = { 0 };

	if (volume_load(c, r->volume, &v, e) || check_volume(c, &v, e))
		return -1;
	if (!str_eq(v.node, r->source))
		return err_set(e, EBUSY, "the volume has changed its node meanwhile");
	if (r->source_lost && !place_lost(c, r->source))
		return err_set(e, EBUSY, "node %.*s is back, so the volume stays as it is",
		               STR_ARG(r->source_name));
	if (shutdown_check_failover(c, r, e))
		return -1;
	if (r->from_tree ? project_leave_tree(c, r, e)
	                 : str_eq(v.node, r->target) && removed_keep(c, &v, REASON_REPLACED, e))
		return -1;
	if (restore_switch_settles(r) && snapshots_supersede(c, r, e))
		return -1;
	v.hold = STR(HOLD_REPLACE);
	r->switched = true;
	r->switch_time.ns = c->now_ns;
	r->recorded = true;
	if (volume_rehome(c, &v, r->target, e) || restore_hold_users(c, r, e) ||
	    snapshot_plan_cancel(c, &v, e) || reruns_follow_restore(c, &v, r, e))
		return -1;
	return event_add(c, "volume", "restore", v.name, STR_NONE, &(struct pairs){ attributes, 3 },
	                 e);
}

/* Under their old name, the files bring their id along, and with it their snapshots and backups. */
static void identity_restore(struct command_env *c, struct volume *v,
                             const struct removed_volume *was)
{
	const struct volume *old = &was->volume;

	if (str_eq(v->name, old->name) && volume_id(v) != volume_id(old))
		v->past = (struct volume_past){ .id = volume_id(old),
			                        .from.ns =
			                                MAX(old->created.ns, old->past.returned.ns),
			                        .until = was->removed,
			                        .returned.ns = c->now_ns };
}

/* The files that an undelete has put in place are no removed volume any more. */
static int take_over(struct command_env *c, struct volume_restore *r, struct volume *v,
                     struct err *e)
{
	struct removed_volumes was;

	if (removed_load(c, &(struct strs){ &r->removed, 1 }, &was, e) ||
	    txn_del(c->t, removed_volume_key(c->a, was.v), e) ||
	    removed_projects_forget(c, &was.v->volume, e) || snapshot_plan_hasten(c, v, e))
		return -1;
	identity_restore(c, v, was.v);
	if (was.v->installed.ns && str_eq(v->name, was.v->volume.name)) {
		r->had_from = was.v->installed;
		r->had_until = was.v->removed;
		r->had_origin = was.v->origin;
	}
	if (volume_save(c, v, e))
		return -1;
	return was.v->copy.n ? drbd_volume_adopt(c, v, was.v->id, e) : drbd_volume_renew(c, v, e);
}

static int step_release(struct command_env *c, struct volume_restore *r, struct err *e)
{
	struct volume v = { 0 };

	if (volume_load(c, r->volume, &v, e) || snapshots_supersede(c, r, e))
		return -1;
	v.hold = STR_NONE;
	restored_unmark(&v.labels);
	r->installed = true;
	r->origin = r->snapshot;
	r->origin_installed.ns = c->now_ns;
	r->had_from.ns = r->had_until.ns = 0;
	r->had_origin = (struct files_origin){ 0 };
	if (volume_save(c, &v, e) || (r->from_tree && snapshot_plan_hasten(c, &v, e)) ||
	    (r->removed.n ? take_over(c, r, &v, e) : drbd_volume_renew(c, &v, e)))
		return -1;
	return restore_release_users(c, r, e);
}

static int step(struct command_env *c, struct volume_restore *r, const struct restore_step *q,
                struct err *e)
{
	if (is_abandoned(c, r) && !str_is(q->action, "end"))
		return err_set(e, EBUSY, "the restore of project %.*s was given up",
		               STR_ARG(r->project));
	r->staged |= str_is(q->action, "stage");
	if (str_is(q->action, "progress") || str_is(q->action, "stage"))
		return 0;
	if (str_is(q->action, "switch") && r->project.n && !r->switched)
		return err_set(e, ETIME, "it waits for the rest of its project");
	if (str_is(q->action, "switch") && r->set.n && !r->switched)
		return failover_set_check_staged(c, r, e) ?: failover_set_switch(c, r, e);
	if (str_is(q->action, "switch"))
		return r->switched ? 0 : step_switch(c, r, e);
	if (str_is(q->action, "release") && r->switched)
		return r->installed ? 0 : step_release(c, r, e);
	if (!str_is(q->action, "end"))
		return err_set(e, EINVAL, "a step of the restore is out of order");
	r->interrupted =
		r->staged || is_abandoned(c, r) || (r->source_lost && !place_lost(c, r->source));
	restore_end(c, r, q->error);
	return r->set.n && !r->switched ? failover_set_end(c, r, e) : 0;
}

COMMAND(cmd_restore_step)
{
	const struct restore_step *q = in;
	struct volume_restore r = { 0 };

	if (restore_load(c, q->volume, &r, e) < 0)
		return -1;
	if (!restore_is_running(&r) || !str_eq(r.id, q->id) || !sender_acts_for(c, r.target))
		return err_set(e, ESTALE, "the restore was given up");
	if (!r.snapshot.n && !r.removed.n) {
		r.snapshot = q->snapshot;
		r.taken = q->taken;
	}
	if (r.from_backup && q->taken.ns)
		r.taken = q->taken;
	r.bytes_total = q->bytes_total;
	r.bytes_done = q->bytes_done;
	if (step(c, &r, q, e) || save(c, &r, result, e))
		return -1;
	if (restore_is_running(&r))
		return 0;
	/* The project may have moved since these files were removed. */
	if (r.removed.n && r.installed && volume_rejoin_project(c, r.volume, e))
		return -1;
	return standby_refresh(c, r.volume, e);
}

/* --- for other commands --- */

int restore_switch(struct command_env *c, struct volume_restore *r, struct err *e)
{
	return step_switch(c, r, e) ?: restore_put(c, r, e);
}

int restore_forget(struct command_env *c, const struct volume *v, struct err *e)
{
	struct command_env owner = *c;
	struct volume_restore r = { 0 };
	int found;

	owner.account = v->account;
	if (txn_del(c->t, key_make(c->a, KEY_STANDBY, v->account, v->name), e))
		return -1;
	found = restore_load(&owner, v->name, &r, e);
	if (found <= 0)
		return found;
	if (str_is(v->hold, HOLD_REPLACE) && restore_release_users(&owner, &r, e))
		return -1;
	return txn_del(c->t, key_of(c, v->account, v->name), e);
}

int restores_node_lost(struct command_env *c, struct str node, struct err *e)
{
	auto_scan s = scan_copies(c, STR(KEY_RESTORE "/"), volume_restore_fields, e);
	struct volume_restore r;

	while (SCAN_NEXT(&s, &r)) {
		if (!restore_is_running(&r) || r.switched || !str_eq(r.target, node))
			continue;
		r.interrupted = true;
		restore_end(c, &r,
		            arena_printf(c->a,
		                         "node %.*s is lost; repeat the restore to use another",
		                         STR_ARG(r.target_name)));
		if (restore_put(c, &r, e))
			return -1;
	}
	return s.rc;
}

static int resume(struct command_env *c, struct volume_restore *r, struct err *e)
{
	struct volume_restore q = { .volume = r->volume, .snapshot = r->origin };
	struct volume v = { 0 };

	if (volume_load(c, r->volume, &v, e))
		return -1;
	if (!str_is(v.hold, HOLD_REPLACE) || !str_eq(v.node, r->source))
		return 0;
	q.taken = r->taken;
	if (restore_is_running(r)) {
		r->interrupted = true;
		restore_end(c, r, arena_printf(c->a, "node %.*s is back", STR_ARG(r->source_name)));
		if (restore_put(c, r, e) || (r->set.n && failover_set_end(c, r, e)))
			return -1;
	}
	return restore_begin(c, &q, e);
}

/* One that cannot begin keeps no node out; the status names its volume. */
int restores_node_back(struct command_env *c, struct str node, struct err *e)
{
	auto_scan s = scan_copies(c, STR(KEY_RESTORE "/"), volume_restore_fields, e);
	struct volume_restores found = { 0 };
	struct volume_restore it;

	while (SCAN_NEXT(&s, &it))
		if (it.failover && !it.switched && str_eq(it.source, node) && it.origin.n &&
		    (it.untouched || str_eq(it.snapshot, it.origin)))
			ARENA_APPEND(c->a, &found, it);
	for (struct volume_restore *r = found.v; r < found.v + found.n; r++) {
		struct txn_mark mark = txn_mark(c->t);
		struct command_env owner = *c;
		struct err why;

		owner.account = r->account;
		if ((restore_load(&owner, r->volume, r, &why) < 0 || resume(&owner, r, &why)) &&
		    txn_undo(c->t, mark, e))
			return -1;
	}
	return s.rc;
}
