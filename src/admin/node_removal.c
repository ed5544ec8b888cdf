/* `triton node remove`. The volumes that would fail over leave the node first: from a lost node by
 * a restore, and from one that is up by a move, which loses no write. Whatever else is only on the
 * node is deleted with it, and the refusal or the answer names those volumes. */
#include "admin/admin.h"

#include "api/problems.h"
#include "api/removed_volumes.h"
#include "api/transfer/migrations.h"
#include "api/transfer/restores.h"
#include "api/transfer/volume_snapshots.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "model/drbd_volume.h"
#include "model/failover.h"
#include "model/node_removal.h"
#include "model/shutdown.h"
#include "store/forecast.h"
#include "store/view_records.h"

#include <errno.h>

#define LEAVE_MS   10000
#define ASK_MS     2000
#define SILENCE_MS 60000 /* for which a node that does not answer may stay without a verdict */
#define REMIND_MS  10000 /* after which the same progress is sent again, lest the client give up */
#define COUNTS_MAX 90    /* bytes of a refusal that are left for what follows the names */

struct resident {
	struct volume volume;
	struct str snapshot; /* the newest */
	bool to_save;        /* it would fail over, and is still on the node */
	bool has_second_copy;
	struct str restore, move; /* the ids of what this request has begun */
	struct str error;         /* why it cannot be saved */
};

struct departure_plan {
	struct req *r;
	struct node node;
	bool force, shows_progress;
	LIST_OF(struct resident) residents;
	int64_t removed_volumes;
	struct str shown; /* the last line of progress; empty until the answer has begun */
	int64_t shown_ms;
};

/* A request on behalf of the volume's account. The caller releases its arena. */
static struct req owner_request(const struct departure_plan *p, const struct resident *it,
                                struct principal *owner)
{
	*owner = *who(p->r);
	owner->login = it->volume.account;
	return (struct req){ .listener = p->r->listener, .principal = owner };
}

/* --- what is on the node --- */

static struct str newest_snapshot(struct departure_plan *p, const struct resident *it)
{
	struct principal owner;
	struct req r = owner_request(p, it, &owner);
	struct str name = STR_NONE;
	struct volume_snapshot s;
	struct err none;

	if (api_restore_newest(&r, it->volume.name, &s, &none) == 0 ||
	    api_volume_snapshot_find(
		    &r, arena_printf(&r.arena, "%.*s@latest", STR_ARG(it->volume.name)), &s,
		    &none) == 0)
		name = arena_printf(&p->r->arena, "%.*s@%.*s", STR_ARG(s.volume), STR_ARG(s.name));
	arena_release(&r.arena);
	return name;
}

/* As for a failover, only --force gives up writes that an orderly shutdown could not store. */
static bool has_unstored_writes(struct departure_plan *p, struct view_txn *t,
                                const struct volume *v)
{
	struct volume_handover handover = { 0 };
	struct arena *a = &p->r->arena;
	struct str ignored;

	view_get(t, a, key_make(a, KEY_HANDOVER, v->node, v->account, v->name),
	         volume_handover_fields, &handover, NULL);
	return view_get_raw(t, a, key_make(a, KEY_ABSENCE, v->node), &ignored, NULL) == 1 &&
	       !handover.snapshot_stored;
}

static int residents_read(struct departure_plan *p, struct view_txn *t, struct err *e)
{
	auto_records all = view_records(t, STR(KEY_VOLUME "/"), volume_fields, e);
	struct arena *a = &p->r->arena;
	struct volume v;

	while (RECORDS_NEXT(&all, &v)) {
		struct resident it = { .to_save = volume_fails_over(&v.options) };
		struct drbd_volume copies = { 0 };

		if (!str_eq(v.node, p->node.id))
			continue;
		rec_copy(a, volume_fields, &it.volume, &v);
		view_get(t, &all.a, key_make(&all.a, KEY_DRBD_VOLUME, v.account, v.name),
		         drbd_volume_public_fields, &copies, NULL);
		it.has_second_copy = copies.in_sync;
		if (it.to_save && !p->force && has_unstored_writes(p, t, &v)) {
			it.to_save = false;
			it.error = STR("its node was shut down with newer data than any snapshot");
		}
		ARENA_APPEND(a, &p->residents, it);
	}
	return all.failed ? -1 : 0;
}

static int plan_read(struct departure_plan *p, struct err *e)
{
	auto_view t = { 0 };

	if (api_view(p->r, &t, e) ||
	    admin_node_find(p->r, &t, req_var(p->r, "node"), &p->node, e) ||
	    residents_read(p, &t, e))
		return -1;
	p->removed_volumes = removed_count_on(&t, p->node.id);
	view_end(&t);
	for (struct resident *it = p->residents.v; it < p->residents.v + p->residents.n; it++) {
		it->snapshot = newest_snapshot(p, it);
		if (it->to_save && !it->snapshot.n && node_is_lost(&p->node)) {
			it->to_save = false;
			it->error = STR("it has no snapshot");
		}
	}
	return 0;
}

/* Reads what has become of a volume, and returns whether it has a home on another node. */
static bool has_left(struct view_txn *t, struct arena *a, const struct resident *it,
                     struct volume *now)
{
	*now = (struct volume){ 0 };
	view_get(t, a, key_make(a, KEY_VOLUME, it->volume.account, it->volume.name), volume_fields,
	         now, NULL);
	return now->created.ns == it->volume.created.ns && !str_eq(now->node, it->volume.node);
}

/* --- refusing --- */

static bool would_be_deleted(struct view_txn *t, struct arena *a, const struct resident *it)
{
	return !it->to_save && !it->has_second_copy && !has_left(t, a, it, &(struct volume){ 0 });
}

/* Lists as many as fit into `room`, those with a name of their own first. */
static struct str losses_text(struct departure_plan *p, struct view_txn *t, size_t room)
{
	struct arena *a = &p->r->arena;
	struct str names = STR("");
	size_t count = 0, shown = 0;

	for (int anonymous = 0; anonymous <= 1; anonymous++)
		for (size_t i = 0; i < p->residents.n; i++) {
			const struct volume *v = &p->residents.v[i].volume;
			struct str name = anonymous ? str_head(v->name, 12) : v->name;

			if (v->anonymous != anonymous ||
			    !would_be_deleted(t, a, &p->residents.v[i]))
				continue;
			count++;
			if (names.n + v->account.n + name.n + strlen(", /") > room)
				continue;
			names = arena_printf(a, "%s%s%.*s/%.*s", names.p, shown++ ? ", " : ": ",
			                     STR_ARG(v->account), STR_ARG(name));
		}
	if (shown && shown < count)
		names = arena_printf(a, "%s and %zu more", names.p, count - shown);
	if (!count)
		return STR("");
	return arena_printf(a, "; --force deletes %zu volume%s%s", count, count == 1 ? "" : "s",
	                    names.p);
}

/* Adds what is at stake to a refusal that --force would override. */
static int refuse(struct departure_plan *p, struct err *e)
{
	struct arena *a = &p->r->arena;
	struct str why = arena_str(a, str_of(e->msg)), removed = STR("");
	size_t room = why.n + COUNTS_MAX < ERR_MSG_MAX ? ERR_MSG_MAX - COUNTS_MAX - why.n : 0;
	auto_view t = { 0 };

	if (p->force || e->code != EBUSY || !str_contains(why, "--force") ||
	    api_view(p->r, &t, NULL))
		return -1;
	if (p->removed_volumes)
		removed = arena_printf(a, "; %lld removed volume%s would go too",
		                       (long long)p->removed_volumes,
		                       p->removed_volumes == 1 ? "" : "s");
	return err_set(e, EBUSY, "%.*s%s%s", STR_ARG(why), losses_text(p, &t, room).p, removed.p);
}

static int check_unforced(struct departure_plan *p, struct err *e)
{
	auto_view t = { 0 };

	if (p->force)
		return 0;
	if (api_view(p->r, &t, e) || node_removal_check(&t, &p->r->arena, &p->node, e))
		return -1;
	for (const struct resident *it = p->residents.v; it < p->residents.v + p->residents.n; it++)
		if (it->error.n && p->node.server && node_is_lost(&p->node))
			return err_set(
				e, EBUSY,
				"volume %.*s of account %.*s cannot fail over, and giving it "
				"up takes --force: %.*s",
				STR_ARG(it->volume.name), STR_ARG(it->volume.account),
				STR_ARG(it->error));
	return 0;
}

/* No volume is touched for a removal that the leader would refuse in the end. */
static int check_command(struct departure_plan *p, const struct node_update *q, struct err *e)
{
	auto_view t = { 0 };
	auto_trial *trial = api_view(p->r, &t, e) ? NULL : trial_new(&t, agreed_now_ns(), e);

	return trial ? forecast_node_removal(trial, &p->r->arena, q, api_of(p->r)->node_id, e) : -1;
}

/* --- saving the volumes that would fail over --- */

static int line_send(struct departure_plan *p, const struct node_removed *line, struct err *e)
{
	auto_buf b = BUF_INIT(64 << 20);
	struct str text;

	json_encode(&b, node_removed_fields, line);
	buf_char(&b, '\n');
	text = buf_as_str(&b);
	return reply_write(p->r, text.p, text.n, e);
}

static int progress_send(struct departure_plan *p, struct str text, struct err *e)
{
	if (!p->shows_progress ||
	    (str_eq(text, p->shown) && clock_mono_ms() - p->shown_ms < REMIND_MS))
		return 0;
	if (!p->shown.n && reply_begin(p->r, 200, "application/json", e))
		return -1;
	p->shown = arena_str(&p->r->arena, text);
	p->shown_ms = clock_mono_ms();
	return line_send(p, &(struct node_removed){ .progress = text }, e);
}

static void give_up(struct departure_plan *p, struct resident *it, struct str why)
{
	it->to_save = false;
	it->error = arena_str(&p->r->arena, why);
}

/* It does not wait for the scheduler, which leaves a volume alone if no container wants it or its
 * node is drained. The restore itself waits for the lease of a container that must not run twice.
 */
static int restore_tend(struct departure_plan *p, struct req *r, struct resident *it,
                        struct str *doing, struct err *e)
{
	struct volume_restore last;
	struct volume now = { 0 };
	struct err why;

	if (api_restore_find(r, it->volume.name, &last, e) && e->code != ENOENT)
		return -1;
	if (restore_is_running(&last) && !str_eq(last.target, p->node.id)) {
		*doing = arena_printf(&r->arena, "failing over to node %.*s, %lld of %lld MiB",
		                      STR_ARG(last.target_name), (long long)(last.bytes_done >> 20),
		                      (long long)(last.bytes_total >> 20));
		return 0;
	}
	if (api_volume_find(r, it->volume.name, &now, &why) || !str_eq(now.node, p->node.id))
		return 0; /* it has left since the last look */
	if (it->restore.n) {
		give_up(p, it, last.error.n ? last.error : STR("its restore was given up"));
	} else if (api_restore_begin(r, it->volume.name, STR(""), &last, &why) == 0) {
		it->restore = arena_str(&p->r->arena, last.id);
	} else if (why.code == EAGAIN) {
		return err_set(e, why.code, "%s", why.msg);
	} else if (api_restore_find(r, it->volume.name, &last, e) || !restore_is_running(&last)) {
		give_up(p, it, str_of(why.msg)); /* and it was not the scheduler that came first */
	}
	return 0;
}

static int move_failed(struct departure_plan *p, const struct resident *it, struct str why,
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
static int move_tend(struct departure_plan *p, struct req *r, struct resident *it,
                     struct str *doing, struct err *e)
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
		give_up(p, it, str_of(why.msg));
	else
		return move_failed(p, it, str_of(why.msg), e);
	return 0;
}

static bool node_answers(struct departure_plan *p)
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

/* A volume that has switched to its new home may still be waiting for its files. */
static bool is_settling(struct view_txn *t, struct arena *a, const struct volume *v)
{
	struct volume_restore last = { 0 };
	struct node home = { 0 };

	view_get(t, a, key_make(a, KEY_RESTORE, v->account, v->name), volume_restore_fields, &last,
	         NULL);
	view_get(t, a, key_make(a, KEY_NODE, v->node), node_fields, &home, NULL);
	return str_is(v->hold, HOLD_REPLACE) && restore_is_running(&last) && !node_is_lost(&home);
}

/* Reads the node again, and returns how many volumes are still to be saved, or -1. */
static int waiting_count(struct departure_plan *p, int64_t *seen, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct node now = { 0 };
	int count = 0;

	if (api_view(p->r, &t, e) ||
	    view_get(&t, &a, key_make(&a, KEY_NODE, p->node.id), node_fields, &now, e) < 0)
		return -1;
	*seen = view_revision(&t);
	p->node.state = node_is_lost(&now) ? STR("lost") : STR("up");
	for (struct resident *it = p->residents.v; it < p->residents.v + p->residents.n; it++) {
		struct volume v;

		if (it->to_save && (has_left(&t, &a, it, &v) || !str_eq(v.node, p->node.id)))
			it->to_save = is_settling(&t, &a, &v);
		count += it->to_save;
	}
	return count;
}

/* Moves take turns, since two of them may want to stop the same container. */
static int volumes_tend(struct departure_plan *p, struct err *e)
{
	bool lost = node_is_lost(&p->node), told = false;

	for (struct resident *it = p->residents.v; it < p->residents.v + p->residents.n; it++) {
		struct principal owner;
		struct req r = owner_request(p, it, &owner);
		struct str doing = STR_NONE;
		int rc;

		if (!it->to_save)
			continue;
		rc = lost ? restore_tend(p, &r, it, &doing, e) : move_tend(p, &r, it, &doing, e);
		if (!rc && doing.n && !told)
			rc = progress_send(p,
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

static int volumes_save(struct departure_plan *p, struct err *e)
{
	int64_t heard_ms = clock_mono_ms(), seen;
	int waiting;

	while ((waiting = waiting_count(p, &seen, e)) > 0) {
		if (node_is_lost(&p->node) || node_answers(p)) {
			heard_ms = clock_mono_ms();
			if (volumes_tend(p, e))
				return -1;
		} else if (clock_mono_ms() - heard_ms > SILENCE_MS) {
			return err_set(e, EBUSY,
			               "node %.*s does not answer this one, but others hear it, so "
			               "its volumes do not fail over; switch it off, and try again",
			               STR_ARG(p->node.name));
		} else if (progress_send(p, STR("waiting until the node is called lost"), e)) {
			return -1;
		}
		if (api_wait(p->r, seen, e))
			return -1;
	}
	return waiting;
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

/* The commands name the snapshot, since @latest may soon be one of the empty volume. */
static struct volume_fate fate_of_deleted(struct arena *a, const struct resident *it)
{
	const struct volume *v = &it->volume;
	struct volume_fate f = { v->account, v->name, .snapshot = it->snapshot,
		                 .error = it->error };

	if (!f.snapshot.n)
		return f;
	f.restore = arena_printf(a, "triton volume restore %.*s %.*s --account %.*s",
	                         STR_ARG(v->name), STR_ARG(f.snapshot), STR_ARG(v->account));
	f.create = arena_printf(a, "docker volume create -o from=%.*s %.*s", STR_ARG(f.snapshot),
	                        STR_ARG(v->name));
	return f;
}

static struct volume_fate fate_of_saved(struct view_txn *t, struct arena *a, const struct volume *v,
                                        struct str from)
{
	struct volume_restore last = { 0 };
	struct node home = { 0 };

	view_get(t, a, key_make(a, KEY_NODE, v->node), node_fields, &home, NULL);
	view_get(t, a, key_make(a, KEY_RESTORE, v->account, v->name), volume_restore_fields, &last,
	         NULL);
	if (!last.source_lost || !last.switched || !str_eq(last.source, from))
		last.snapshot = STR_NONE;
	return (struct volume_fate){ v->account, v->name, home.name, .snapshot = last.snapshot };
}

static int fates_read(struct departure_plan *p, struct node_removed *out, struct err *e)
{
	struct arena *a = &p->r->arena;
	auto_view t = { 0 };

	if (api_view(p->r, &t, e))
		return -1;
	for (const struct resident *it = p->residents.v; it < p->residents.v + p->residents.n;
	     it++) {
		struct volume now;

		if (has_left(&t, a, it, &now))
			ARENA_APPEND(a, &out->saved, fate_of_saved(&t, a, &now, p->node.id));
		else
			ARENA_APPEND(a, &out->deleted, fate_of_deleted(a, it));
	}
	out->removed_volumes = p->removed_volumes;
	return 0;
}

static int remove_node(struct departure_plan *p, struct node_removed *out, struct err *e)
{
	const struct node_update q = { .id = p->node.id, .force = p->force };

	if (check_unforced(p, e) || check_command(p, &q, e) || volumes_save(p, e) ||
	    check_unforced(p, e))
		return refuse(p, e);
	if (api_command_steps(p->r, CMD_NODE_REMOVE, node_update_fields, &q, e) ||
	    leave_wait(p->r, p->node.id, &out->votes, e))
		return -1;
	return fates_read(p, out, e);
}

int admin_node_remove(struct req *r, struct err *e)
{
	struct departure_plan p = { .r = r,
		                    .force = req_query_bool(r, "force"),
		                    .shows_progress = req_query_bool(r, "progress") };
	struct node_removed out = { 0 };
	int rc = plan_read(&p, e) ?: remove_node(&p, &out, e);

	if (!p.shown.n)
		return rc ?: reply(r, 200, node_removed_fields, &out, e);
	if (rc) {
		line_send(&p, &(struct node_removed){ .error = str_of(e->msg) },
		          &(struct err){ 0 });
		return -1;
	}
	return line_send(&p, &out, e) ?: reply_end(r, e);
}
