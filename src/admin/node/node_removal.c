/* `triton node remove` carries out its plan (node_removal_plan.h). The volumes of a lost node are
 * restored elsewhere. From a node that is up, those that would fail over leave by a move, which
 * loses no write. The answer says what has become of each. */
#include "admin/node/node_removal_plan.h"

#include "admin/intents.h"
#include "admin/node/node_retirement.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/volume/migrations.h"
#include "api/volume/restores.h"
#include "base/clock.h"
#include "base/version.h"
#include "codec/json.h"
#include "model/project/project.h"
#include "store/node/node_rescue.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/volume_copy.h"

#include <errno.h>

#define LEAVE_MS   10000
#define ASK_MS     2000
#define SILENCE_MS 60000 /* for which a node that does not answer may stay without a verdict */
#define STALL_MS   30000 /* for which the copying of objects may make no progress */
#define REMIND_MS  10000 /* after which the same progress is sent again, lest the client give up */

struct progress {
	struct req *r;
	const struct intent *intent; /* once the plan is accepted */
	bool wanted;
	struct str shown; /* the last line; empty until the answer has begun */
	int64_t shown_ms;
};

/* A request on behalf of the volume's account. The caller releases its arena. */
static struct req owner_request(const struct removal_plan *p, const struct resident *it,
                                struct principal *owner)
{
	*owner = *who(p->r);
	owner->login = it->volume.account;
	return (struct req){ .listener = p->r->listener, .principal = owner };
}

/* --- saving the volumes --- */

static int line_send(struct progress *p, const struct node_removed *line, struct err *e)
{
	auto_buf b = BUF_INIT(64 << 20);
	struct str text;

	json_encode(&b, node_removed_fields, line);
	buf_char(&b, '\n');
	text = buf_as_str(&b);
	return reply_write(p->r, text.p, text.n, e);
}

static int progress_send(struct progress *p, struct str text, struct err *e)
{
	if (p->intent && intent_check(p->r, p->intent, e))
		return -1;
	if (!p->wanted || (str_eq(text, p->shown) && clock_mono_ms() - p->shown_ms < REMIND_MS))
		return 0;
	if (!p->shown.n && reply_begin(p->r, 200, "application/json", e))
		return -1;
	p->shown = arena_str(&p->r->arena, text);
	p->shown_ms = clock_mono_ms();
	return line_send(p, &(struct node_removed){ .progress = text }, e);
}

static void mark_unsaved(struct removal_plan *p, struct resident *it, struct str why)
{
	it->to_save = false;
	it->error = arena_str(&p->r->arena, why);
}

static bool all_know_sets(struct req *r)
{
	struct nodes all = { 0 };
	bool known = api_nodes(r, &all, &(struct err){ 0 }) == 0;

	for (size_t i = 0; i < all.n; i++)
		known &= !all.v[i].server || all.v[i].records >= RECORDS_0_9;
	return known;
}

static bool goes_with(const struct resident *a, const struct resident *b)
{
	return b->to_save && !b->error.n && !b->restore.n && !b->waits &&
	       str_eq(a->volume.account, b->volume.account) && volume_project(&b->volume).n &&
	       str_eq(volume_project(&a->volume), volume_project(&b->volume));
}

/* The volumes of its project begin with it, and switch with it. One that has failed before is tried
 * alone, lest it keep the others back again. */
static int restore_start(struct removal_plan *p, struct req *r, struct resident *it,
                         struct volume_restore *out, struct err *e)
{
	struct volume_restore q = { .volume = it->volume.name };

	for (struct resident *o = p->residents.v; o < p->residents.v + p->residents.n; o++)
		if (goes_with(it, it) && goes_with(it, o) &&
		    (api_restore_find(r, o->volume.name, out, e) || !restore_is_running(out) ||
		     str_eq(out->target, p->node.id)))
			strs_add(&r->arena, &q.with, o->volume.name);
	if (q.with.n < 2 || q.with.n > PROJECT_VOLUMES_MAX || !all_know_sets(r))
		return api_restore_copy(r, &it->volume, &it->copy, out, e);
	return api_command(r, CMD_RESTORE_BEGIN, volume_restore_fields, &q, volume_restore_fields,
	                   out, e);
}

/* It does not wait for the scheduler, which leaves a volume alone if no container wants it or its
 * node is drained. The restore itself waits for the lease of a container that must not run twice.
 */
static int restore_tend(struct removal_plan *p, struct req *r, struct resident *it,
                        struct str *doing, struct err *e)
{
	struct volume_restore last;
	struct volume now = { 0 };
	struct err why;

	if (api_restore_find(r, it->volume.name, &last, e) && e->code != ENOENT)
		return -1;
	if (restore_is_running(&last) && !str_eq(last.target, p->node.id)) {
		if (!it->restore.n && !last.failover)
			it->restore = arena_str(&p->r->arena, last.id);
		*doing = arena_printf(&r->arena, "failing over to node %.*s, %lld of %lld MiB",
		                      STR_ARG(last.target_name), (long long)(last.bytes_done >> 20),
		                      (long long)(last.bytes_total >> 20));
		return 0;
	}
	if (api_volume_find(r, it->volume.name, &now, &why) || !str_eq(now.node, p->node.id))
		return 0; /* it has left since the last look */
	if (it->restore.n) {
		mark_unsaved(p, it, last.error.n ? last.error : STR("its restore was given up"));
	} else if (!volume_copy_is_restorable(&it->copy)) {
		mark_unsaved(p, it, STR("it has no snapshot or backup that can be read"));
	} else if (restore_start(p, r, it, &last, &why) == 0) {
		it->restore = arena_str(&p->r->arena, last.id);
	} else if (why.code == EAGAIN) {
		return err_set(e, why.code, "%s", why.msg);
	} else if (api_restore_find(r, it->volume.name, &last, e) || !restore_is_running(&last)) {
		mark_unsaved(p, it,
		             str_of(why.msg)); /* and it was not the scheduler that came first */
	}
	return 0;
}

static int move_failed(struct removal_plan *p, const struct resident *it, struct str why,
                       struct err *e)
{
	return err_set(
		e, EBUSY,
		"node %.*s is up, and volume %.*s of account %.*s has not moved off it: %.*s; "
		"try again, or switch the machine off first so that the volume fails over",
		STR_ARG(p->node.name), STR_ARG(it->volume.name), STR_ARG(it->volume.account),
		STR_ARG(str_head(why, 200)));
}

/* It may be part of a move that was begun for another volume, or by its owner. Where no node can
 * take it, a failover would not succeed either. */
static int move_tend(struct removal_plan *p, struct req *r, struct resident *it, struct str *doing,
                     struct err *e)
{
	const struct migration_begin q = { .volume = it->volume.name, .automatic = true };
	struct migrations all;
	struct migration begun;
	struct volume now = { 0 };
	struct err why;

	if (api_migrations(r, &all, e))
		return -1;
	for (struct migration *m = all.v; m < all.v + all.n; m++) {
		if (str_eq(m->id, it->move) && !migration_is_pending(m))
			return m->switched
			               ? 0
			               : move_failed(p, it, m->error.n ? m->error : m->state, e);
		if (!migration_is_pending(m) || !pairs_get(&m->volumes, it->volume.name))
			continue;
		it->move = it->move.n ? it->move : arena_str(&p->r->arena, m->id);
		*doing = arena_printf(&r->arena, "moving to node %.*s, %lld%%",
		                      STR_ARG(m->target_name), (long long)migration_percent(m));
		return str_is(m->state, "paused") ? api_migration_act(r, m, STR("switch"), e) : 0;
	}
	if (api_volume_find(r, it->volume.name, &now, &why) || !str_eq(now.node, p->node.id))
		return 0; /* it has left since the last look */
	if (api_migration_begin(r, &q, &begun, &why) == 0)
		it->move = arena_str(&p->r->arena, begun.id);
	else if (why.code == ENOSPC)
		mark_unsaved(p, it, str_of(why.msg));
	else
		return move_failed(p, it, str_of(why.msg), e);
	return 0;
}

static bool node_answers(struct removal_plan *p)
{
	struct node_info info = { 0 };
	struct ipc_call call = { .op = OP_NODE_INFO,
		                 .out_fields = node_info_fields,
		                 .out = &info,
		                 .timeout_ms = ASK_MS };
	auto_arena a = ARENA_INIT;
	struct err ignored;

	return api_ask(p->r, &a, p->node.id, &call, &ignored) == 0;
}

/* A volume that has switched to its new home may still be waiting for its files or containers. */
static bool is_settling(struct view_txn *t, struct arena *a, const struct volume *v)
{
	struct volume_restore last = { 0 };
	struct node home = { 0 };

	view_get(t, a, key_make(a, KEY_RESTORE, v->account, v->name), volume_restore_fields, &last,
	         NULL);
	view_get(t, a, key_make(a, KEY_NODE, v->node), node_fields, &home, NULL);
	return restore_is_running(&last) && !node_is_lost(&home);
}

/* Reads the node again, and returns how many volumes are still to be saved, or -1. */
static int waiting_count(struct removal_plan *p, int64_t *seen, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct node now = { 0 };
	int count = 0;

	if (api_view(p->r, &t, e) ||
	    view_get(&t, &a, key_make(&a, KEY_NODE, p->node.id), node_fields, &now, e) < 0)
		return -1;
	*seen = view_revision(&t);
	if (node_is_lost(&p->node) && now.id.n && !node_is_lost(&now))
		return err_set(e, EBUSY, "node %.*s is back, so it was not removed",
		               STR_ARG(now.name));
	p->node.state = node_is_lost(&now) ? STR("lost") : STR("up");
	for (struct resident *it = p->residents.v; it < p->residents.v + p->residents.n; it++) {
		struct volume v;

		if (it->to_save &&
		    (resident_has_left(&t, &a, it, &v) || !str_eq(v.node, p->node.id)))
			it->to_save = is_settling(&t, &a, &v);
		count += it->to_save;
	}
	return count;
}

static bool must_wait(const struct removal_plan *p, const struct resident *it)
{
	for (size_t i = 0; it->waits && i < p->residents.n; i++)
		if (p->residents.v[i].to_save && !p->residents.v[i].waits)
			return true;
	return false;
}

/* Moves take turns, since two of them may want to stop the same container. */
static int volumes_tend(struct removal_plan *p, struct progress *progress, struct err *e)
{
	bool lost = node_is_lost(&p->node), told = false;

	for (struct resident *it = p->residents.v; it < p->residents.v + p->residents.n; it++) {
		struct principal owner;
		struct req r = owner_request(p, it, &owner);
		struct str doing = STR_NONE;
		int rc;

		if (!it->to_save || must_wait(p, it))
			continue;
		rc = lost ? restore_tend(p, &r, it, &doing, e) : move_tend(p, &r, it, &doing, e);
		if (!rc && doing.n && !told)
			rc = progress_send(progress,
			                   arena_printf(&r.arena, "%.*s/%.*s: %s",
			                                STR_ARG(owner.login),
			                                STR_ARG(it->volume.name), doing.p),
			                   e);
		told |= doing.n > 0;
		arena_release(&r.arena);
		if (rc || !lost)
			return rc;
	}
	return 0;
}

/* Waits until the node answers or is lost. */
static int verdict_await(struct removal_plan *p, struct progress *progress, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + SILENCE_MS, seen = 0;

	while (!node_is_lost(&p->node) && !node_answers(p)) {
		if (clock_mono_ms() > until_ms)
			return err_set(e, EBUSY,
			               "node %.*s does not answer this one, but others hear it, so "
			               "its volumes do not fail over; switch it off, and try again",
			               STR_ARG(p->node.name));
		if (progress_send(progress, STR("waiting until the node is called lost"), e) ||
		    (seen && api_wait(p->r, seen, e)) || waiting_count(p, &seen, e) < 0)
			return -1;
	}
	return 0;
}

static void deletions_limit(struct removal_plan *p, const struct strs *named)
{
	for (struct resident *it = p->residents.v; it < p->residents.v + p->residents.n; it++)
		if (p->force && it->lasting)
			it->to_delete &=
				strs_has(named, qualified_name(&p->r->arena, it->volume.account,
			                                       it->volume.name));
}

/* A machine that has only just died gets the plan of a lost node, which saves more. What only
 * that plan would delete, no refusal has named yet. */
static int plan_settle(struct removal_plan *p, struct progress *progress, struct err *e)
{
	bool has_copies = false;
	struct strs named;

	if (removal_plan_read(p, e))
		return -1;
	for (size_t i = 0; i < p->residents.n; i++)
		has_copies |= volume_copy_is_restorable(&p->residents.v[i].copy);
	if (!has_copies || node_is_lost(&p->node))
		return 0;
	named = removal_plan_command(p).given_up;
	if (verdict_await(p, progress, e) || removal_plan_read(p, e))
		return -1;
	deletions_limit(p, &named);
	return 0;
}

static int volumes_save(struct removal_plan *p, struct progress *progress, struct err *e)
{
	int64_t seen = 0;
	int waiting;

	while ((waiting = waiting_count(p, &seen, e)) > 0)
		if (verdict_await(p, progress, e) || volumes_tend(p, progress, e) ||
		    api_wait(p->r, seen, e))
			return -1;
	return waiting;
}

/* A drained node's objects would be short of a copy until the repair has caught up. If that gets no
 * further, the leader still refuses to give up a last copy. */
static int objects_await(struct removal_plan *p, struct progress *progress, struct err *e)
{
	int64_t fewest = INT64_MAX, until_ms = 0, seen = 0;

	while (!p->force && !p->gives_up_objects && node_is_leaving(&p->node) &&
	       !node_is_lost(&p->node)) {
		int64_t due = retirement_copies_due(p, e);
		auto_arena a = ARENA_INIT;

		if (due < fewest) {
			fewest = due;
			until_ms = clock_mono_ms() + STALL_MS;
		}
		if (due <= 0 || clock_mono_ms() > until_ms)
			return due < 0 ? -1 : 0;
		if (progress_send(progress,
		                  arena_printf(&a, "copying %lld objects", (long long)due), e) ||
		    waiting_count(p, &seen, e) < 0 || api_wait(p->r, seen, e))
			return -1;
	}
	return 0;
}

/* They start before the volumes' containers, which may depend on them. */
static int containers_rescue(struct removal_plan *p, struct err *e)
{
	const struct node_update q = { .id = p->node.id,
		                       .force = p->force,
		                       .step = REMOVAL_RESCUE };

	if (!node_needs_rescue(&p->node))
		return 0;
	return api_command_steps(p->r, CMD_NODE_REMOVE, node_update_fields, &q, e);
}

/* --- the answer --- */

/* The next machine may be taken away when this has answered, so it does not before the leader has
 * taken this one out of the log (its record in D/ is gone then) and given its vote to another. At
 * most LEAVE_MS: the others may lack a majority without it. */
static int leave_wait(struct req *r, struct str id, bool *votes, struct err *e)
{
	struct str key = key_make(&r->arena, KEY_LEAVING_NODE, id);
	int64_t until = clock_mono_ms() + LEAVE_MS;

	for (;;) {
		auto_view t = { 0 };
		struct node n = { 0 };
		int64_t seen;
		int found;

		if (api_view(r, &t, e))
			return -1;
		seen = view_revision(&t);
		found = view_get(&t, &r->arena, key, node_fields, &n, e);
		if (found < 0)
			return -1;
		*votes = found;
		if (!found || clock_mono_ms() >= until)
			return 0;
		view_end(&t);
		if (api_wait(r, seen, e))
			return -1;
	}
}

/* Its default snapshots have gone with it. One whose restore has just failed is of no use. */
static struct str surviving_snapshot(struct object_tree state, const struct resident *it)
{
	struct volume_snapshots all;
	struct err e;

	if (snapshots_list_own(state, it->volume.account, it->volume.name, &all, &e))
		return STR_NONE;
	for (size_t i = all.n; i-- > 0;) {
		const struct volume_snapshot *s = &all.v[i];
		struct str ref =
			arena_printf(state.a, "%.*s@%.*s", STR_ARG(s->volume), STR_ARG(s->name));

		if (!(it->restore.n && str_eq(ref, it->copy.ref)) &&
		    snapshot_is_readable(state, s, (struct copy_query){ .patient = true }, &e) > 0)
			return ref;
	}
	return STR_NONE;
}

/* The commands name the snapshot, since @latest may soon be one of the empty volume. */
static struct volume_fate fate_of_deleted(struct view_txn *t, struct arena *a,
                                          const struct resident *it)
{
	const struct volume *v = &it->volume;
	struct volume_fate f = { v->account, v->name, .error = it->error };

	f.snapshot = surviving_snapshot(object_tree_of(t, a), it);
	if (!f.snapshot.n)
		return f;
	f.restore = arena_printf(a, "triton volume restore %.*s %.*s --account %.*s",
	                         STR_ARG(v->name), STR_ARG(f.snapshot), STR_ARG(v->account));
	f.create = arena_printf(a, "docker volume create -o from=%.*s %.*s", STR_ARG(f.snapshot),
	                        STR_ARG(v->name));
	return f;
}

/* An anonymous volume may have followed its container without its files. */
static void fate_add(struct removal_plan *p, struct view_txn *t, const struct resident *it,
                     struct node_removed *out)
{
	struct volume_fate f = { .account = it->volume.account, .name = it->volume.name };
	struct arena *a = &p->r->arena;
	struct volume_restore last = { 0 };
	struct volume_copy copy;
	struct node home = { 0 };
	struct volume now;
	bool restored;

	view_get(t, a, key_make(a, KEY_RESTORE, f.account, f.name), volume_restore_fields, &last,
	         NULL);
	restored = last.source_lost && last.switched && str_eq(last.source, p->node.id);
	if (!resident_has_left(t, a, it, &now) ||
	    (it->to_delete && node_is_lost(&p->node) && !restored)) {
		ARENA_APPEND(a, &out->deleted, fate_of_deleted(t, a, it));
		return;
	}
	view_get(t, a, key_make(a, KEY_NODE, now.node), node_fields, &home, NULL);
	f.node = home.name;
	if (restored) {
		copy = volume_copy_of_restore(&last);
		fate_set_copy(a, &f, &copy);
		f.error = last.error;
		f.warning = it->warning;
	}
	ARENA_APPEND(a, &out->saved, f);
}

static int fates_read(struct removal_plan *p, struct node_removed *out, struct err *e)
{
	struct arena *a = &p->r->arena;
	auto_view t = { 0 };

	if (api_view(p->r, &t, e))
		return -1;
	for (size_t i = 0; i < p->residents.n; i++)
		fate_add(p, &t, &p->residents.v[i], out);
	for (size_t i = 0; i < p->containers.n; i++) {
		const struct container *c = &p->containers.v[i];

		if (!view_count(&t, key_make(a, KEY_CONTAINER, c->account, c->id)))
			strs_add(a, &out->deleted_containers,
			         qualified_name(a, c->account, c->name));
	}
	out->removed_volumes = p->removed_volumes;
	return 0;
}

struct node_removal {
	struct removal_plan plan;
	struct progress progress;
};

static int carry_out(struct req *r, const struct intent *it, void *removal, struct err *e)
{
	struct removal_plan *p = &((struct node_removal *)removal)->plan;
	struct progress *progress = &((struct node_removal *)removal)->progress;
	struct node_update q;
	int rc;

	progress->intent = it;
	rc = containers_rescue(p, e) ?: volumes_save(p, progress, e)
	             ?: objects_await(p, progress, e) ?: removal_plan_check(p, e)
	             ?: intent_check(r, it, e);
	progress->intent = NULL;
	if (rc)
		return -1;
	q = removal_plan_command(p);
	return api_command_steps(r, CMD_NODE_REMOVE, node_update_fields, &q, e);
}

/* It makes its plan anew, but deletes no volume that the operator's plan has not named. */
int node_removal_finish(struct req *r, const struct intent *it, void *ctx, struct err *e)
{
	struct node_removal x = {
		{ r, it->id, it->force, .gives_up_objects = it->gives_up_objects }, { .r = r }
	};
	int found = api_get(r, key_make(&r->arena, KEY_NODE, it->id), node_fields, &x.plan.node, e);

	(void)ctx;
	if (found <= 0)
		return found;
	if (it->node_was_lost && !node_is_lost(&x.plan.node))
		return err_set(e, EBUSY, "node %.*s is back, so it was not removed",
		               STR_ARG(it->name));
	if (plan_settle(&x.plan, &x.progress, e))
		return -1;
	deletions_limit(&x.plan, &it->given_up);
	return removal_plan_check(&x.plan, e) ?: carry_out(r, it, &x, e);
}

static int remove_node(struct node_removal *x, struct node_removed *out, struct err *e)
{
	struct removal_plan *p = &x->plan;
	struct intent it;

	if (plan_settle(p, &x->progress, e) || removal_plan_check(p, e))
		return -1;
	it = (struct intent){ INTENT_REMOVE_NODE,
		              p->node.name,
		              p->node.id,
		              p->force,
		              p->gives_up_objects,
		              node_is_lost(&p->node),
		              .given_up = removal_plan_command(p).given_up };
	return intent_pursue(p->r, it, carry_out, x, e)
	               ?: leave_wait(p->r, p->node.id, &out->votes, e) ?: fates_read(p, out, e);
}

int admin_node_remove(struct req *r, struct err *e)
{
	struct node_removal x = { removal_plan_asked(r),
		                  { .r = r, .wanted = req_query_bool(r, "progress") } };
	struct node_removed out = { 0 };
	int rc = remove_node(&x, &out, e);

	if (!x.progress.shown.n)
		return rc ?: reply(r, 200, node_removed_fields, &out, e);
	if (rc) {
		line_send(&x.progress, &(struct node_removed){ .error = str_of(e->msg) },
		          &(struct err){ 0 });
		return -1;
	}
	return line_send(&x.progress, &out, e) ?: reply_end(r, e);
}
