/* What the stages of a node's shutdown do about its volumes. See shutdown.h. */
#include "store/node/shutdown.h"

#include "model/node/failover.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/share.h"
#include "model/volume/volume_default.h"
#include "model/volume/volume_snapshot.h"
#include "store/service/task.h"
#include "store/volume/migration.h"

#include <errno.h>

#define CHANGES_MAX 32 /* volumes that one command begins or ends something for */

struct handover {
	struct shutdown *s;
	struct command_env c; /* of the volume's owner */
	struct volume volume;
	struct volume_handover record;
	bool has_users, has_remote_users; /* containers that should run */
};

typedef int handover_fn(struct handover *h, struct err *e);

static int visit(struct shutdown *s, const struct pair *name, handover_fn *fn, struct err *e);

static void await(struct handover *h)
{
	shutdown_await(h->s, "volume", h->volume.account, h->volume.name);
}

static void warn(struct handover *h, const char *what, struct str why)
{
	strs_add(h->c.a, &h->s->progress.warnings,
	         arena_printf(h->c.a, "volume %.*s of %.*s %s: %.*s", STR_ARG(h->volume.name),
	                      STR_ARG(h->volume.account), what, STR_ARG(why)));
}

/* --- moves --- */

static void note_user(struct handover *h, const struct container *ct)
{
	/* A reservation may be older than the home, to which its task will go. */
	bool will_come = ct->task.dormant && ct->status == STATUS_CREATED &&
	                 !str_is(h->volume.driver, DRIVER_SHARED);

	for (size_t i = 0; container_is_wanted(ct) && i < ct->mounts.n; i++)
		if (str_eq(ct->mounts.v[i].name, h->volume.name)) {
			h->has_users = true;
			h->has_remote_users |= !str_eq(ct->node, h->volume.node) && !will_come;
		}
}

static int note_users(struct handover *h, struct err *e)
{
	auto_scan s = scan_containers(&h->c, h->volume.account, e);
	struct container ct;

	while (SCAN_NEXT(&s, &ct))
		note_user(h, &ct);
	return s.rc;
}

/* A volume moves if its owner has asked that it outlast its node, or if other nodes use it. */
static bool should_move(const struct handover *h)
{
	const struct pairs *options = &h->volume.options;

	return h->has_remote_users || volume_has_two_copies(options) ||
	       (h->has_users && volume_fails_over(options));
}

/* The running migration that takes the volume along, whoever began it. */
static int find_move(struct handover *h, struct err *e)
{
	struct str prefix = key_prefix(h->c.a, KEY_MIGRATION, h->volume.account);
	auto_scan s = scan_copies(&h->c, prefix, migration_fields, e);
	struct migration m;

	while (SCAN_NEXT(&s, &m))
		if (str_is(m.state, "running") && !m.switched &&
		    pairs_get(&m.volumes, h->volume.name))
			h->record.move = m.id;
	return s.rc;
}

static int project_follow(struct handover *h, struct err *e)
{
	struct strs volumes = { 0 };

	if (migration_lead_project(&h->c, h->record.move, &volumes, e))
		return -1;
	for (size_t i = 0; i < volumes.n; i++)
		if (visit(h->s, &(struct pair){ h->volume.account, volumes.v[i] }, find_move, e))
			return -1;
	return 0;
}

static int begin_move(struct handover *h, struct err *e)
{
	const struct migration_begin q = { .volume = h->volume.name, .automatic = true };
	struct err why = { 0 };

	h->record.move_decided = true;
	if (note_users(h, e))
		return -1;
	if (!should_move(h))
		return 0;
	command_nest(&h->c, CMD_MIGRATION_BEGIN, migration_begin_fields, &q, NULL, &why);
	if (find_move(h, e))
		return -1;
	if (h->record.move.n)
		return project_follow(h, e);
	warn(h, "cannot move", str_of(why.msg));
	return 0;
}

/* A held volume is being filled or switched, and cannot begin to move before that has ended. */
static int move(struct handover *h, struct err *e)
{
	if (h->volume.hold.n)
		await(h);
	else if (!h->record.move_decided)
		return begin_move(h, e);
	return 0;
}

/* The abort is refused if the move has switched or is gone, which is as good. */
static void abandon_move(struct handover *h)
{
	const struct migration_step q = { .id = h->record.move, .action = STR("abort") };
	struct err ignored;

	if (!q.id.n)
		return;
	command_nest(&h->c, CMD_MIGRATION_ACTION, migration_step_fields, &q, NULL, &ignored);
	warn(h, "stays", STR("its move has failed or run out of time"));
	h->record.move = STR_NONE;
}

/* --- the last snapshot --- */

static void end_snapshot(struct handover *h, struct str error)
{
	h->record.snapshot_ended = true;
	h->record.snapshot_stored = !error.n;
	h->record.snapshot_taken.ns = h->c.now_ns;
	if (error.n)
		warn(h, "has no last snapshot", error);
}

static void begin_snapshot(struct handover *h)
{
	struct snapshot_plan q = { .volume = h->volume.name };
	struct err why;

	q.name = arena_printf(h->c.a, SNAPSHOT_SHUTDOWN_PREFIX "%.12s", alloc_id(&h->c).p);
	h->record.snapshot = q.name;
	if (command_nest(&h->c, CMD_VOLUME_SNAPSHOT, snapshot_plan_fields, &q, NULL, &why))
		end_snapshot(h, str_of(why.msg));
}

static int snapshot(struct handover *h, struct err *e)
{
	const struct volume *v = &h->volume;
	struct str key = key_make(h->c.a, KEY_SNAPSHOT_PLAN, v->account, v->name);
	struct snapshot_plan plan = { 0 };

	abandon_move(h);
	if (h->record.snapshot_ended || volume_follows_default(v) || volume_has_opted_out(v))
		return 0;
	if (txn_get(h->c.t, h->c.a, key, snapshot_plan_fields, &plan, e) < 0)
		return -1;
	if (!plan.pending && h->record.snapshot.n && str_eq(plan.name, h->record.snapshot))
		end_snapshot(h, plan.error);
	else if (!plan.pending)
		begin_snapshot(h);
	if (!h->record.snapshot_ended)
		await(h);
	return 0;
}

/* --- failover --- */

/* The node's containers have stopped, so this need not wait for its lease as the scheduler does. */
static int fail_over(struct handover *h, struct err *e)
{
	const struct volume *v = &h->volume;
	const struct volume_restore q = { .volume = v->name, .source = v->node, .failover = true };
	struct err why;

	abandon_move(h);
	if (!volume_fails_over(&v->options) || !h->record.snapshot_stored)
		return 0;
	if (note_users(h, e))
		return -1;
	if ((h->has_users || task_awaits_volume(&h->c, v->account, v->name)) &&
	    command_nest(&h->c, CMD_RESTORE_BEGIN, volume_restore_fields, &q, NULL, &why))
		warn(h, "cannot fail over", str_of(why.msg));
	return 0;
}

int shutdown_check_failover(struct command_env *c, struct volume_restore *r, struct err *e)
{
	struct str key = key_make(c->a, KEY_HANDOVER, r->source, r->account, r->volume), last;
	struct volume_handover record = { 0 };

	if (!r->failover || !txn_has(c->t, key_make(c->a, KEY_ABSENCE, r->source)))
		return 0;
	if (txn_get(c->t, c->a, key, volume_handover_fields, &record, e) < 0)
		return -1;
	last = arena_printf(c->a, "%.*s@%.*s", STR_ARG(r->volume), STR_ARG(record.snapshot));
	if (!record.snapshot_stored || (r->snapshot.n && !str_eq(r->snapshot, last)))
		return err_set(e, EBUSY,
		               "node %.*s was shut down with newer data than any snapshot",
		               STR_ARG(r->source_name));
	r->snapshot = last;
	r->taken = record.snapshot_taken;
	return 0;
}

/* --- all volumes of the node --- */

/* Each as account -> name. */
static int list_volumes(struct shutdown *s, struct pairs *out, struct err *e)
{
	auto_scan all = scan_readable(s->c, STR(KEY_VOLUME "/"), volume_fields, e);
	struct arena *a = s->c->a;
	struct volume v;

	while (SCAN_NEXT(&all, &v))
		if (str_eq(v.node, s->node.id) && !volume_type_of(&v.options).n)
			pairs_add(a, out, arena_str(a, v.account), arena_str(a, v.name));
	return all.rc;
}

static int visit(struct shutdown *s, const struct pair *name, handover_fn *fn, struct err *e)
{
	struct str key = key_make(s->c->a, KEY_HANDOVER, s->node.id, name->key, name->val);
	struct handover h = { .s = s, .c = shutdown_env(s, name->key) };

	if (volume_load(&h.c, name->val, &h.volume, e) ||
	    txn_get(h.c.t, h.c.a, key, volume_handover_fields, &h.record, e) < 0)
		return -1;
	return fn(&h, e) ?: txn_put(h.c.t, key, volume_handover_fields, &h.record, e);
}

static int each_volume(struct shutdown *s, handover_fn *fn, struct err *e)
{
	struct pairs names = { 0 };
	size_t changes = 0;

	if (list_volumes(s, &names, e))
		return -1;
	for (const struct pair *name = names.v; name < names.v + names.n; name++) {
		size_t written = txn_set(s->c->t).n;

		if (changes == CHANGES_MAX)
			shutdown_await(s, "volume", name->key, name->val);
		else if (visit(s, name, fn, e))
			return -1;
		changes += txn_set(s->c->t).n > written;
	}
	return 0;
}

int shutdown_move_volumes(struct shutdown *s, struct err *e)
{
	auto_scan moves = scan_readable(s->c, STR(KEY_MIGRATION "/"), migration_fields, e);
	struct migration m;

	if (each_volume(s, move, e))
		return -1;
	/* A move lasts until its containers have started on the target. */
	while (SCAN_NEXT(&moves, &m))
		if (str_is(m.state, "running") && str_eq(m.source, s->node.id))
			shutdown_await(s, "the move", m.account, m.name);
	return moves.rc;
}

int shutdown_snapshot_volumes(struct shutdown *s, struct err *e)
{
	return each_volume(s, snapshot, e);
}

int shutdown_leave_volumes(struct shutdown *s, struct err *e)
{
	return each_volume(s, fail_over, e);
}
