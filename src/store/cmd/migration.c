/* The record of a migration and its transitions. */
#include "store/volume/migration.h"

#include "codec/rec.h"
#include "store/account/loss.h"
#include "store/project/gather.h"
#include "store/service/task.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/node_volume.h"
#include "store/volume/places.h"
#include "store/volume/removed.h"
#include "store/volume/snapshot_doubt.h"

#include <errno.h>

#define HISTORY_MAX     16
#define COMPANION_TRIES 32 /* volumes that are tried singly, if they cannot all come along */

static struct str key_of(struct command_env *c, struct str id)
{
	return key_make(c->a, KEY_MIGRATION, c->account, id);
}

static int load(struct command_env *c, struct str id, struct migration *m, struct err *e)
{
	return record_load(c, key_of(c, id), migration_fields, m, e, "no such migration: %.*s",
	                   STR_ARG(str_head(id, 64)));
}

static int save(struct command_env *c, const struct migration *m, struct str *result, struct err *e)
{
	*result = rec_encode_arena(c->a, migration_fields, m);
	return txn_put_raw(c->t, key_of(c, m->id), *result, e);
}

static void phase_begin(struct command_env *c, struct migration *m, struct str phase)
{
	m->phase = phase;
	m->state = STR("running");
	if (m->history.n >= HISTORY_MAX) {
		m->history.v++;
		m->history.n--;
	}
	ARENA_APPEND(c->a, &m->history,
	             (struct migration_phase){
			     .phase = phase, .state = m->state, .started.ns = c->now_ns });
}

static void phase_end(struct command_env *c, struct migration *m, const char *outcome,
                      const char *state)
{
	if (m->history.n && str_is(m->state, "running")) {
		m->history.v[m->history.n - 1].state = str_of(outcome);
		m->history.v[m->history.n - 1].finished.ns = c->now_ns;
	}
	m->state = str_of(state);
	if (!migration_is_pending(m))
		m->finished.ns = c->now_ns;
}

static bool share_a_key(const struct pairs *a, const struct pairs *b)
{
	for (size_t i = 0; i < a->n; i++)
		if (pairs_get(b, a->v[i].key))
			return true;
	return false;
}

/* Takes from `old` those of m's containers that it only stopped. They are no reason to delete its
 * copy. */
static int release_bystanders(struct command_env *c, struct migration *old,
                              const struct migration *m, struct err *e)
{
	struct pairs *members = &old->containers;
	size_t kept = 0;

	for (const struct pair *it = members->v; it < members->v + members->n; it++)
		if (str_eq(it->val, old->source) || !pairs_get(&m->containers, it->key))
			members->v[kept++] = *it;
	if (kept == members->n)
		return 0;
	members->n = kept;
	return txn_put(c->t, key_of(c, old->id), migration_fields, old, e);
}

/* A container or volume is in one record at most, so that of an earlier migration goes. */
static int claim_members(struct command_env *c, struct migration *m, struct err *e)
{
	struct migrations all;
	size_t others = 0;

	if (group_collect(c, m, e) ||
	    record_list(c, key_of(c, STR("")), migration_fields, sizeof *all.v, &all, e))
		return -1;
	for (struct migration *o = all.v; o < all.v + all.n; o++) {
		if (str_eq(o->id, m->id))
			continue;
		if (!migration_is_pending(o) && release_bystanders(c, o, m, e))
			return -1;
		if (!share_a_key(&m->volumes, &o->volumes) &&
		    !share_a_key(&m->containers, &o->containers))
			others++;
		else if (migration_is_pending(o))
			return err_set(e, EBUSY,
			               "%.*s is already moving to node %.*s; wait for that move or "
			               "abort it",
			               STR_ARG(o->name), STR_ARG(o->target_name));
		else if (txn_del(c->t, key_of(c, o->id), e))
			return -1;
	}
	if (others >= MIGRATIONS_MAX && !m->history.n && !c->operator_ && !m->vacates)
		return err_set(e, EPERM, "the account has %d moves on record; finalize some",
		               MIGRATIONS_MAX);
	return 0;
}

static int find_source(struct command_env *c, struct migration *m, struct err *e)
{
	struct container ct = { 0 };
	struct volume v = { 0 };
	struct node source = { 0 };

	if (m->volume.n ? volume_load(c, m->volume, &v, e)
	                : container_load(c, m->container, &ct, e))
		return -1;
	if (volume_check_single(&v, e))
		return -1;
	m->name = m->volume.n ? v.name : ct.name;
	m->source = m->volume.n ? v.node : ct.node;
	if (node_get(c, m->source, &source, e) < 0)
		return -1;
	m->source_name = source.name;
	m->with_project &= m->source.n && !source.shutdown;
	if (str_is(source.state, "lost"))
		return err_set(
			e, EBUSY,
			"%.*s is on node %.*s, which is lost; wait for it, or restore a snapshot",
			STR_ARG(m->name), STR_ARG(source.name));
	if (m->fixed_target && str_eq(m->source, m->target))
		return err_set(e, EINVAL, "%.*s is already on node %.*s", STR_ARG(m->name),
		               STR_ARG(source.name));
	return 0;
}

/* A target that already has a part of the copy is kept if possible. */
static int find_target(struct command_env *c, struct migration *m, struct err *e)
{
	if (m->fixed_target)
		return group_check_target(c, m, e);
	return m->attempt && group_check_target(c, m, e) == 0 ? 0 : group_choose_target(c, m, e);
}

static bool meets_another(struct command_env *c, const struct migration *m)
{
	auto_scan s = scan_readable(c, key_of(c, STR("")), migration_fields, &(struct err){ 0 });
	struct migration other;

	while (SCAN_NEXT(&s, &other))
		if (migration_is_pending(&other) && !str_eq(other.id, m->id) &&
		    (share_a_key(&m->volumes, &other.volumes) ||
		     share_a_key(&m->containers, &other.containers)))
			return true;
	return false;
}

/* Adds them all, unless a constraint, a lack of room or another move keeps one. */
static bool companions_try(struct command_env *c, struct migration *m, struct strs volumes)
{
	struct migration more = *m;
	struct err why;

	more.companions = (struct strs){ 0 };
	for (size_t i = 0; i < m->companions.n; i++)
		strs_add(c->a, &more.companions, m->companions.v[i]);
	for (size_t i = 0; i < volumes.n; i++)
		strs_add(c->a, &more.companions, volumes.v[i]);
	if (group_collect(c, &more, &why) || meets_another(c, &more) ||
	    group_is_pinned(c, &more, m->containers.n) || group_check_target(c, &more, &why))
		return false;
	*m = more;
	return true;
}

/* A companion's containers may bring the volumes of a further project into the group. */
static int companions_add(struct command_env *c, struct migration *m, struct err *e)
{
	struct strs tried = { 0 }, fresh;
	struct kin kin;

	do {
		if (kin_read(c, m, &kin, e))
			return -1;
		fresh = (struct strs){ 0 };
		for (size_t i = 0; i < kin.on_source.n && tried.n < MIGRATION_MEMBERS_MAX; i++)
			if (!strs_has(&tried, kin.on_source.v[i])) {
				strs_add(c->a, &tried, kin.on_source.v[i]);
				strs_add(c->a, &fresh, kin.on_source.v[i]);
			}
		if (!fresh.n || companions_try(c, m, fresh))
			continue;
		for (size_t i = 0; i < fresh.n && i < COMPANION_TRIES; i++)
			if (!pairs_get(&m->volumes, fresh.v[i]))
				companions_try(c, m, (struct strs){ &fresh.v[i], 1 });
	} while (fresh.n);
	return 0;
}

static int group_form(struct command_env *c, struct migration *m, struct err *e)
{
	m->companions = (struct strs){ 0 };
	if (claim_members(c, m, e) || find_target(c, m, e))
		return -1;
	if (m->with_project && companions_add(c, m, e))
		return -1;
	return m->companions.n ? claim_members(c, m, e) : 0;
}

COMMAND(cmd_migration_begin)
{
	const struct migration_begin *q = in;
	struct migration m = {
		.id = str_head(alloc_id(c), 32),
		.account = c->account,
		.volume = q->volume,
		.container = q->container,
		.target = q->node,
		.fixed_target = q->node.n > 0,
		.affinities = q->affinities,
		.automatic = q->automatic,
		.if_idle = q->if_idle,
		.vacates = q->vacates,
		.leaves_volumes = q->leaves_volumes,
		.with_project = q->automatic && !q->alone && !q->if_idle && !q->leaves_volumes,
		.handover = true,
		.created.ns = c->now_ns,
	};

	if (find_source(c, &m, e) || group_form(c, &m, e))
		return -1;
	phase_begin(c, &m, STR("begin"));
	if (m.source.n)
		return save(c, &m, result, e);
	/* A volume that was never mounted has no files, so there is nothing to keep track of. */
	if (group_switch(c, &m, e))
		return -1;
	phase_end(c, &m, "success", "successful");
	*result = rec_encode_arena(c->a, migration_fields, &m);
	return 0;
}

COMMAND(cmd_migration_action)
{
	const struct migration_step *q = in;
	struct migration m = { 0 };
	bool pending, paused;

	if (load(c, q->id, &m, e))
		return -1;
	pending = migration_is_pending(&m);
	paused = str_is(m.state, "paused");
	if (str_is(q->action, "finalize") && !pending) {
		*result = rec_encode_arena(c->a, migration_fields, &m);
		return removed_forget_move(c, &m, e) ?: txn_del(c->t, key_of(c, m.id), e);
	}
	if ((str_is(q->action, "sync") || str_is(q->action, "switch")) && paused) {
		phase_begin(c, &m, q->action);
	} else if (str_is(q->action, "pause") && pending && !paused) {
		m.automatic = false;
		phase_end(c, &m, "paused", "paused");
	} else if (str_is(q->action, "abort") && !m.switched) {
		phase_end(c, &m, "aborted", "aborted");
		m.phase = q->action;
		m.error = q->error;
	} else {
		return err_set(e, EINVAL, "cannot %.*s the move of %.*s: it %s %.*s",
		               STR_ARG(str_head(q->action, 32)), STR_ARG(m.name),
		               m.switched ? "has switched to node" : "is",
		               STR_ARG(m.switched ? m.target_name : m.state));
	}
	m.attempt++;
	return group_hold(c, &m, false, e) ? -1 : save(c, &m, result, e);
}

/* --- the driver's steps --- */

static int check_members(struct command_env *c, struct migration *m, struct err *e)
{
	struct migration now = *m;

	if (group_collect(c, &now, e))
		return -1;
	m->bystanders = now.bystanders;
	if (pairs_eq(&now.containers, &m->containers) && pairs_eq(&now.volumes, &m->volumes))
		return 0;
	return err_set(e, EAGAIN,
	               "containers that use its volumes were created or removed during the copy");
}

static int step_attempt(struct command_env *c, struct migration *m, struct err *e)
{
	if (!m->switched && (group_hold(c, m, false, e) || group_form(c, m, e) ||
	                     drbd_volumes_move_prepare(c, m, e)))
		return -1;
	if (!m->switched)
		m->restarts = (struct pairs){ 0 };
	m->attempt++;
	return 0;
}

static void pause_end(struct command_env *c, struct migration *m)
{
	m->downtime_ms = m->downtime_ms ?: (c->now_ns - m->stopped.ns) / 1000000;
}

static int step_next(struct command_env *c, struct migration *m, struct err *e)
{
	if (!m->switched && str_is(m->phase, "switch"))
		return err_set(e, EINVAL, "the migration has not switched");
	phase_end(c, m, "success", m->switched ? "successful" : "paused");
	if (m->switched)
		pause_end(c, m);
	else if (m->automatic)
		phase_begin(c, m, str_is(m->phase, "begin") ? STR("sync") : STR("switch"));
	return 0;
}

static int step_hold(struct command_env *c, struct migration *m, const struct served_mounts *served,
                     struct err *e)
{
	m->stopped.ns = c->now_ns;
	m->bytes_sent_stopped = 0;
	if (check_members(c, m, e) || group_check_target(c, m, e))
		return -1;
	if (!m->held && users_prepare(c, m, served, e))
		return -1;
	return m->waiting.n ? 0 : group_hold(c, m, true, e);
}

static int step_commit(struct command_env *c, struct migration *m, bool needs_check, struct err *e)
{
	if (check_members(c, m, e) || group_switch(c, m, e))
		return -1;
	return needs_check ? removed_set_unchecked(c, m, true, e) : 0;
}

static bool uses_copy(const struct migration *m, const struct container *ct)
{
	const struct str *was_on = pairs_get(&m->containers, ct->id);

	for (size_t i = 0; i < ct->mounts.n; i++)
		if (pairs_get(&m->volumes, ct->mounts.v[i].name))
			return true;
	return was_on && str_eq(*was_on, m->source);
}

/* Going back would lose what they have written since, so the owner decides. Unlike a stopped task,
 * a paused one is not replaced. The command refuses those that do not run. */
static int users_pause(struct command_env *c, const struct migration *m, struct err *e)
{
	auto_scan all =
		scan_all(c, key_prefix(c->a, KEY_CONTAINER, m->account), container_held_fields, e);
	struct strs users = { 0 };
	struct container ct;
	struct err idle;

	while (SCAN_NEXT(&all, &ct))
		if (uses_copy(m, &ct))
			strs_add(c->a, &users, arena_str(c->a, ct.id));
	for (size_t i = 0; i < users.n; i++)
		command_nest(c, CMD_CONTAINER_PAUSE, container_pause_fields,
		             &(struct container_pause){ .id = users.v[i] }, NULL, &idle);
	return all.rc;
}

/* The check was an audit of the source's tracking. A worker could not mark them itself, and what
 * fails here is left to the node's next snapshot. */
static void snapshots_distrust(struct command_env *c, struct str node)
{
	struct command_env owner = *c;
	struct snapshot_marks all;
	struct str failed = STR_NONE, rest;
	struct err why;

	snapshot_marks_plan(command_state(c), node, &all, &why);
	for (const struct snapshot_mark *it = all.v; it < all.v + all.n; it++) {
		str_cut(str_drop(it->change.path, 1), '/', &owner.account, &rest);
		if (!str_eq(it->volume, failed) &&
		    command_nest(&owner, CMD_OBJECT_UPDATE, object_change_fields, &it->change, NULL,
		                 &why))
			failed = it->volume;
	}
}

/* Whoever has ordered the move need not be the owner of its files. */
static int step_damaged(struct command_env *c, const struct migration *m, struct err *e)
{
	struct loss l = { .account = m->account,
		          .kind = m->volume.n ? STR("volume") : STR("container"),
		          .name = m->name,
		          .effect = STR(EFFECT_DAMAGED),
		          .cause = STR(CAUSE_DATACENTER),
		          .text = m->error };
	struct command_env leader = *c;

	leader.from_worker = false;
	leader.node = STR("");
	snapshots_distrust(&leader, m->source);
	return users_pause(&leader, m, e) ?: losses_record(c, &(struct losses){ &l, 1 }, e);
}

static int step(struct command_env *c, struct migration *m, const struct migration_step *q,
                struct err *e)
{
	struct str action = q->action;

	if (str_is(action, "progress"))
		return 0;
	if (str_is(action, "attempt"))
		return step_attempt(c, m, e);
	if (str_is(action, "next"))
		return step_next(c, m, e) ?: q->checked ? removed_set_unchecked(c, m, false, e) : 0;
	if (str_is(action, "hold") && !m->switched && str_is(m->phase, "switch"))
		return step_hold(c, m, &q->served, e);
	if (str_is(action, "commit") && m->held)
		return step_commit(c, m, q->needs_check, e);
	if (str_is(action, "check") && m->switched) { /* the containers run again */
		pause_end(c, m);
		return 0;
	}
	if (str_is(action, "damaged") && m->switched)
		return step_damaged(c, m, e);
	if (str_is(action, "fail") && !m->switched) {
		phase_end(c, m, "failed", "failed");
		return group_hold(c, m, false, e);
	}
	return err_set(e, EINVAL, "a step of the migration is out of order");
}

static void add_bytes(int64_t *sum, int64_t bytes)
{
	if (__builtin_add_overflow(*sum, bytes, sum))
		*sum = INT64_MAX;
}

COMMAND(cmd_migration_step)
{
	const struct migration_step *q = in;
	struct migration m = { 0 };

	if (load(c, q->id, &m, e))
		return -1;
	if (!str_eq(c->node, m.source) || q->attempt != m.attempt || !str_is(m.state, "running"))
		return err_set(e, ESTALE, "the migration has gone on without this attempt");
	m.error = str_head(q->error, ERR_MSG_MAX);
	m.bytes_total = q->bytes_total;
	m.bytes_done = q->bytes_done;
	add_bytes(&m.bytes_sent, q->bytes_sent);
	add_bytes(&m.bytes_sent_stopped, m.held ? q->bytes_sent : 0);
	return step(c, &m, q, e) ? -1 : save(c, &m, result, e);
}

/* --- for other commands --- */

int migrations_make_way(struct command_env *c, struct str volume, struct err *e)
{
	auto_scan s = scan_copies(c, key_of(c, STR("")), migration_fields, e);
	struct migration m;

	while (SCAN_NEXT(&s, &m)) {
		struct migration_step give_up = { .id = m.id, .action = STR("abort") };

		if (!migration_is_pending(&m) || !pairs_get(&m.volumes, volume))
			continue;
		if (!place_lost(c, m.source))
			return err_set(e, EBUSY,
			               "volume %.*s is moving to node %.*s; wait for that move or "
			               "abort it",
			               STR_ARG(volume), STR_ARG(m.target_name));
		give_up.error = arena_printf(
			c->a,
			"node %.*s was lost, and a failover or restore of volume %.*s took over; "
			"see `triton volume list`",
			STR_ARG(m.source_name), STR_ARG(volume));
		return cmd_migration_action(c, &give_up, &(struct str){ 0 }, e);
	}
	return s.rc;
}

int migration_lead_project(struct command_env *c, struct str id, struct strs *volumes,
                           struct err *e)
{
	struct migration m = { 0 };

	if (load(c, id, &m, e) || companions_add(c, &m, e))
		return -1;
	for (size_t i = 0; i < m.companions.n; i++) {
		const struct migration_begin q = { m.companions.v[i], .node = m.target,
			                           .automatic = true, .alone = true };

		command_nest(c, CMD_MIGRATION_BEGIN, migration_begin_fields, &q, NULL,
		             &(struct err){ 0 });
	}
	for (size_t i = 0; m.companions.n && i < m.volumes.n; i++)
		strs_add(c->a, volumes, m.volumes.v[i].key);
	return 0;
}

int migrations_forget_node(struct command_env *c, struct str node, struct err *e)
{
	auto_scan s = scan_copies(c, STR(KEY_MIGRATION "/"), migration_fields, e);
	struct command_env owner = *c;
	struct migration m;

	while (SCAN_NEXT(&s, &m)) {
		owner.account = m.account;
		if (str_eq(m.source, node) &&
		    (group_hold(&owner, &m, false, e) || txn_del(c->t, s.key, e)))
			return -1;
	}
	return s.rc ?: txn_del_all(c->t, key_prefix(c->a, KEY_ORPHAN, node), e);
}
