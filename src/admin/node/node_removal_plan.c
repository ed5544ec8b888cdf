#include "admin/node/node_removal_plan.h"

#include "admin/node/node_retirement.h"
#include "api/object/blobs.h"
#include "api/problem/problems.h"
#include "api/volume/removed_volumes.h"
#include "base/agreed_time.h"
#include "codec/rec.h"
#include "model/container/reach.h"
#include "model/node/failover.h"
#include "model/volume/migration.h"
#include "model/volume/volume_restore.h"
#include "store/account/loss.h"
#include "store/node/forecast.h"
#include "store/node/node_rescue.h"
#include "store/view_records.h"
#include "store/volume/lasting.h"
#include "store/volume/volume_copy.h"

#include <errno.h>

#define REFUSAL_MAX 400 /* bytes that a client shows */
#define COUNTS_MAX  90  /* of those are left for what follows the names */

/* --- what is on the node --- */

static struct str missing_copy_text(struct arena *a, const struct resident *it)
{
	if (!it->copy.manual)
		return STR("it has no snapshot or backup that can be read");
	return arena_printf(a, "it is only in %s%s%.*s, which %s restores",
	                    volume_copy_describe(a, &it->copy).p, it->copy.place.n ? " in " : "",
	                    STR_ARG(it->copy.place),
	                    volume_copy_manual_remedy(a, it->volume.account, it->volume.name).p);
}

/* The scheduler may begin a failover at any time before the removal, and that takes a snapshot even
 * if another copy is newer. So the plan can promise no more than the snapshot. */
static struct volume_copy promised_copy(struct view_txn *t, struct arena *a,
                                        const struct resident *it)
{
	const struct copy_query q = { .snapshots = true, .unattended = true };
	struct volume_copy snapshot;
	struct err why;

	if (!volume_fails_over(&it->volume.options) ||
	    volume_newest_copy(object_tree_of(t, a), &it->volume, q, &snapshot, &why) ||
	    snapshot.kind == VOLUME_COPY_NONE || snapshot.time_ns >= it->copy.time_ns)
		return it->copy;
	return snapshot;
}

/* A restore that has failed is tried again, but the plan does not count on it. */
static void restore_foresee(struct view_txn *t, struct trial *trial, struct arena *a,
                            struct resident *it)
{
	const struct volume *v = &it->volume;
	struct copy_restore q = volume_copy_restore(a, v, &it->copy);
	struct volume_restore last = { 0 };
	auto_arena scratch = ARENA_INIT;
	struct err why;

	view_get(t, a, key_make(a, KEY_RESTORE, v->account, v->name), volume_restore_fields, &last,
	         NULL);
	if (restore_is_running(&last) && !str_eq(last.target, v->node)) {
		if (last.snapshot.n || last.removed.n)
			it->copy = volume_copy_of_restore(&last);
		else /* a failover, which has yet to ask */
			volume_newest_copy(object_tree_of(t, a), v,
			                   (struct copy_query){ .unattended = true }, &it->copy,
			                   &why);
		it->promised = it->copy;
		it->to_save = true;
	} else if (!volume_copy_is_restorable(&it->copy)) {
		it->error = missing_copy_text(a, it);
	} else if (it->copy.drained.n) {
		it->error = arena_printf(
			a,
			"its only copy is on a drained node; first run `triton node activate %.*s`",
			STR_ARG(it->copy.drained));
	} else if (forecast_command(trial, &scratch, v->account, q.cmd, q.fields, q.payload,
	                            &why)) {
		it->error = arena_str(a, str_of(why.msg));
	} else {
		it->promised = promised_copy(t, a, it);
		it->to_save = true;
		if (!last.installed && last.source_lost && str_eq(last.source, v->node) &&
		    (last.snapshot.n || last.removed.n) && !(last.set.n && last.interrupted))
			it->error =
				arena_printf(a, "if its restore fails again, as it did with: %.*s",
			                     STR_ARG(last.error));
	}
}

/* Where no node can take it, a failover would not succeed either. */
static void move_foresee(struct trial *trial, struct arena *a, struct resident *it)
{
	const struct migration_begin q = { .volume = it->volume.name, .automatic = true };
	auto_arena scratch = ARENA_INIT;
	struct err why;

	it->to_save = true;
	if (forecast_command(trial, &scratch, it->volume.account, CMD_MIGRATION_BEGIN,
	                     migration_begin_fields, &q, &why) &&
	    why.code == ENOSPC)
		it->error = arena_str(a, str_of(why.msg));
}

static void resident_judge(struct removal_plan *p, struct view_txn *t, struct trial *trial,
                           struct resident *it)
{
	bool wanted = volume_fails_over(&it->volume.options) ||
	              (it->lasting && node_needs_rescue(&p->node));

	if (it->copy.kind == VOLUME_COPY_STANDBY) /* the command hands it over */
		return;
	if (wanted && node_is_lost(&p->node))
		restore_foresee(t, trial, &p->r->arena, it);
	else if (wanted)
		move_foresee(trial, &p->r->arena, it);
	it->to_delete = !it->to_save || it->error.n;
}

static int residents_read(struct removal_plan *p, struct view_txn *t, struct err *e)
{
	auto_records all = view_records(t, STR(KEY_VOLUME "/"), volume_fields, e);
	struct arena *a = &p->r->arena;
	auto_lasting lasting = { .state = object_tree_of(t, a) };
	auto_trial *trial = trial_new(t, agreed_now_ns(), e);
	struct volume v;

	while (trial && RECORDS_NEXT(&all, &v)) {
		struct resident it = { 0 };

		if (!str_eq(v.node, p->node.id))
			continue;
		rec_copy(a, volume_fields, &it.volume, &v);
		it.lasting = volume_is_lasting(&lasting, &v);
		if (volume_newest_copy(lasting.state, &v, (struct copy_query){ 0 }, &it.copy, e))
			return -1;
		resident_judge(p, t, trial, &it);
		it.warning = loss_release_warning(lasting.state, &v, it.promised.time_ns);
		ARENA_APPEND(a, &p->residents, it);
	}
	return !trial || all.failed ? -1 : 0;
}

static bool mounts(const struct container *c, const struct volume *v)
{
	for (size_t i = 0; i < c->mounts.n; i++)
		if (str_eq(c->mounts.v[i].name, v->name) && str_eq(c->account, v->account))
			return true;
	return false;
}

static int plain_containers_read(struct removal_plan *p, struct view_txn *t, struct err *e)
{
	auto_records all = view_records(t, STR(KEY_CONTAINER "/"), container_held_fields, e);
	struct arena *a = &p->r->arena;
	struct container brief;

	while (RECORDS_NEXT(&all, &brief)) {
		struct container c = { 0 };

		if (!str_eq(brief.node, p->node.id) || brief.task.id.n ||
		    brief.want == WANT_REMOVED)
			continue;
		if (rec_decode(a, arena_str(a, all.val), container_fields, &c, e))
			return -1;
		ARENA_APPEND(a, &p->containers, c);
		for (size_t i = 0; container_has_dependencies(&c) && i < p->residents.n; i++)
			p->residents.v[i].waits |= mounts(&c, &p->residents.v[i].volume);
	}
	return all.failed ? -1 : 0;
}

struct removal_plan removal_plan_asked(struct req *r)
{
	return (struct removal_plan){ r, req_var(r, "node"), req_query_bool(r, "force"),
		                      .gives_up_objects = req_query_bool(r, "give_up_objects") };
}

int removal_plan_read(struct removal_plan *p, struct err *e)
{
	struct req *r = p->r;
	auto_view t = { 0 };

	*p = (struct removal_plan){ r, p->ref, p->force, .gives_up_objects = p->gives_up_objects };
	if (api_view(r, &t, e) || admin_node_find(r, &t, p->ref, &p->node, e) ||
	    residents_read(p, &t, e) || plain_containers_read(p, &t, e))
		return -1;
	p->removed_volumes = removed_count_on(&t, p->node.id);
	return 0;
}

bool resident_has_left(struct view_txn *t, struct arena *a, const struct resident *it,
                       struct volume *now)
{
	*now = (struct volume){ 0 };
	view_get(t, a, key_make(a, KEY_VOLUME, it->volume.account, it->volume.name), volume_fields,
	         now, NULL);
	return now->created.ns == it->volume.created.ns && !str_eq(now->node, it->volume.node);
}

static struct node_update command_make(const struct removal_plan *p, enum removal_step step,
                                       bool force)
{
	struct node_update q = { .id = p->node.id, .force = force, .step = step };

	if (p->gives_up_objects)
		strs_add(&p->r->arena, &q.given_up, STR(GIVEN_UP_OBJECTS));
	return q;
}

struct node_update removal_plan_command(const struct removal_plan *p)
{
	struct node_update q = command_make(p, REMOVAL_FINISH, p->force);
	struct arena *a = &p->r->arena;

	for (size_t i = 0; p->force && i < p->residents.n; i++) {
		const struct resident *it = &p->residents.v[i];

		if (it->lasting && it->to_delete)
			strs_add(a, &q.given_up,
			         qualified_name(a, it->volume.account, it->volume.name));
	}
	return q;
}

/* --- refusing --- */

static bool would_be_deleted(struct view_txn *t, struct arena *a, const struct resident *it)
{
	return (it->to_delete || it->error.n) &&
	       !resident_has_left(t, a, it, &(struct volume){ 0 });
}

/* Lists as many as fit into `room`, those with a name of their own first. */
static struct str losses_text(struct removal_plan *p, struct view_txn *t, size_t room)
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
static int refuse(struct removal_plan *p, struct view_txn *t, struct err *e)
{
	struct arena *a = &p->r->arena;
	struct str why = arena_str(a, str_of(e->msg)), removed = STR("");
	size_t room = why.n + COUNTS_MAX < REFUSAL_MAX ? REFUSAL_MAX - COUNTS_MAX - why.n : 0;

	if (e->code != EBUSY)
		return -1;
	if (p->removed_volumes)
		removed = arena_printf(a, "; %lld removed volume%s would go too",
		                       (long long)p->removed_volumes,
		                       p->removed_volumes == 1 ? "" : "s");
	return err_set(e, EBUSY, "%.*s%s%s", STR_ARG(why), losses_text(p, t, room).p, removed.p);
}

/* --force covers only what was known to be lost when the request began. */
static int check_unsaved(struct removal_plan *p, struct view_txn *t, struct err *e)
{
	for (size_t i = 0; p->node.server && i < p->residents.n; i++) {
		const struct resident *it = &p->residents.v[i];

		if (!it->lasting || it->to_save || !it->error.n || (p->force && it->to_delete) ||
		    !would_be_deleted(t, &p->r->arena, it))
			continue;
		return err_set(
			e, EBUSY, "volume %.*s of account %.*s cannot be saved%s: %.*s",
			STR_ARG(it->volume.name), STR_ARG(it->volume.account),
			p->force ? " after all, so the node stays until you repeat the command"
				 : "",
			STR_ARG(str_head(it->error, 200)));
	}
	return 0;
}

/* A node that reboots counts as lost, but its files are whole, and newer than any copy. */
static int check_shutdown(const struct removal_plan *p, struct err *e)
{
	for (size_t i = 0; p->node.shutdown && node_needs_rescue(&p->node) && i < p->residents.n;
	     i++)
		if (p->residents.v[i].lasting)
			return err_set(
				e, EBUSY,
				"node %.*s has only shut down, and has volumes; start it and "
				"drain it, or go on from their newest copies with --force",
				STR_ARG(p->node.name));
	return 0;
}

/* No volume is touched for a removal that the leader would refuse in the end. */
static int check_command(struct removal_plan *p, struct view_txn *t, bool force, struct err *e)
{
	const struct node_update q = command_make(p, REMOVAL_UNCHECKED, force);
	auto_trial *trial = trial_new(t, agreed_now_ns(), e);

	return trial ? forecast_node_removal(trial, &p->r->arena, &q, api_of(p->r)->node_id, e)
	             : -1;
}

static int check_unforced(struct removal_plan *p, struct view_txn *t, struct err *e)
{
	if (node_removal_check(t, &p->r->arena, &p->node, e) || check_shutdown(p, e) ||
	    check_unsaved(p, t, e))
		return -1;
	return check_command(p, t, false, e);
}

int removal_plan_check(struct removal_plan *p, struct err *e)
{
	auto_view t = { 0 };
	struct err ignored;
	bool force_helps;

	if (api_view(p->r, &t, e))
		return -1;
	if (p->force)
		return check_unsaved(p, &t, e) ? refuse(p, &t, e) : check_command(p, &t, true, e);
	if (check_unforced(p, &t, e) == 0)
		return 0;
	force_helps = check_command(p, &t, true, &ignored) == 0;
	return force_helps ? refuse(p, &t, e) : -1;
}

/* --- GET /triton/v1/nodes/NODE/removal --- */

void fate_set_copy(struct arena *a, struct volume_fate *f, const struct volume_copy *copy)
{
	if (!volume_copy_is_restorable(copy))
		return;
	f->copy = volume_copy_kind_name(copy);
	f->copy_time.ns = copy->time_ns;
	f->age = volume_copy_loss(a, copy, agreed_now_ns());
	if (copy->kind == VOLUME_COPY_SNAPSHOT)
		f->snapshot = copy->ref;
}

static bool container_would_survive(const struct removal_plan *p, struct view_txn *t,
                                    struct trial *trial, const struct container *c)
{
	bool follows = false;

	for (size_t i = 0; i < p->residents.n; i++) {
		const struct resident *it = &p->residents.v[i];

		if (!mounts(c, &it->volume))
			continue;
		if (it->to_delete && it->lasting && !it->volume.anonymous)
			return false;
		follows |= !it->to_delete;
	}
	if (follows)
		return reach_on(c, NULL, REACH_ELSEWHERE).cost <= REACH_MOVE;
	return node_needs_rescue(&p->node) &&
	       container_is_rescued(object_tree_of(t, &p->r->arena), c) &&
	       forecast_reschedule(trial, c, &(struct err){ 0 }) == 0;
}

static int deleted_containers_list(const struct removal_plan *p, struct strs *out, struct err *e)
{
	struct arena *a = &p->r->arena;
	auto_view t = { 0 };
	auto_trial *trial = NULL;

	if (api_view(p->r, &t, e))
		return -1;
	trial = trial_new(&t, agreed_now_ns(), e);
	if (!trial)
		return -1;
	for (size_t i = 0; i < p->containers.n; i++) {
		const struct container *c = &p->containers.v[i];

		if (!container_would_survive(p, &t, trial, c))
			strs_add(a, out, qualified_name(a, c->account, c->name));
	}
	return 0;
}

static bool passes_without_objects(struct removal_plan p)
{
	p.gives_up_objects = true;
	return removal_plan_check(&p, &(struct err){ 0 }) == 0;
}

int admin_node_removal_plan(struct req *r, struct err *e)
{
	struct removal_plan p = removal_plan_asked(r);
	struct node_removed out = { 0 };
	struct arena *a = &r->arena;
	struct err why;

	if (removal_plan_read(&p, e))
		return -1;
	if (removal_plan_check(&p, &why))
		out.refusal = str_of(why.msg);
	out.only_for_objects = out.refusal.n && passes_without_objects(p);
	for (size_t i = 0; i < p.residents.n; i++) {
		const struct resident *it = &p.residents.v[i];
		struct volume_fate f = { it->volume.account, it->volume.name, .error = it->error,
			                 .warning = it->warning };
		struct volume_fates *list = it->to_delete ? &out.deleted : &out.saved;

		if (!it->to_delete && node_is_lost(&p.node))
			fate_set_copy(a, &f, &it->promised);
		ARENA_APPEND(a, list, f);
	}
	if (deleted_containers_list(&p, &out.deleted_containers, e) ||
	    retirement_list_last_copies(&p, &out, e) ||
	    (!p.force && retirement_check_room(&p, &out, e)))
		return -1;
	out.removed_volumes = p.removed_volumes;
	return reply(r, 200, node_removed_fields, &out, e);
}
