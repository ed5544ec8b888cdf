/* Which snapshots of volumes are due (model/volume/volume_snapshot.h), and the end of a restore. */
#include "store/cmd.h"

#include "base/version.h"
#include "codec/rec.h"
#include "model/container/instance.h"
#include "model/node/failover.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/volume_default.h"
#include "store/node/worker.h"
#include "store/record.h"
#include "store/volume/lasting.h"
#include "store/volume/migration.h"
#include "store/volume/node_volume.h"
#include "store/volume/places.h"
#include "store/volume/restore.h"
#include "store/volume/snapshot_set.h"

#include <errno.h>
#include <sys/param.h>

#define RETRY_NS (5 * NS_PER_MINUTE)

static struct str key_of(struct command_env *c, const struct volume *v)
{
	return key_make(c->a, KEY_SNAPSHOT_PLAN, v->account, v->name);
}

int snapshot_plan_create(struct command_env *c, const struct volume *v, struct err *e)
{
	struct snapshot_plan plan = { .account = v->account, .volume = v->name };
	struct snapshot_schedule schedule;

	if (pairs_get(&v->options, STR("from")) && !v->hold.n)
		return err_set(e, EINVAL,
		               "a mount cannot restore a snapshot; first run docker volume create "
		               "-o from=SNAPSHOT");
	if (snapshot_schedule_effective(&v->options, &schedule, e))
		return -1;
	if (!schedule.interval_ns)
		return 0;
	plan.due.ns = c->now_ns + schedule.interval_ns;
	return txn_put(c->t, key_of(c, v), snapshot_plan_fields, &plan, e);
}

int snapshot_plan_check_existing(const struct volume *old, const struct volume *wanted,
                                 struct err *e)
{
	struct snapshot_schedule has, wants;
	auto_arena a = ARENA_INIT;

	if (wanted->hold.n)
		return err_set(e, EEXIST,
		               "volume %.*s exists; remove it first, or restore under another name",
		               STR_ARG(old->name));
	if (snapshot_schedule_parse(&old->options, &has, e) ||
	    snapshot_schedule_parse(&wanted->options, &wants, e))
		return -1;
	if (wants.interval_ns &&
	    (wants.interval_ns != has.interval_ns || !snapshot_schedule_keeps_eq(&wants, &has) ||
	     (wants.failover && !has.failover)))
		return err_set(e, EEXIST,
		               "volume %.*s exists without this schedule; change it with `triton "
		               "volume set %.*s %s`",
		               STR_ARG(old->name), STR_ARG(old->name),
		               snapshot_schedule_text(&a, &wanted->options).p);
	return 0;
}

int snapshot_plan_hasten(struct command_env *c, const struct volume *v, struct err *e)
{
	struct snapshot_plan plan = { 0 };

	if (txn_get(c->t, c->a, key_of(c, v), snapshot_plan_fields, &plan, e) < 0)
		return -1;
	if (!plan.due.ns || !volume_fails_over(&v->options))
		return 0;
	plan.due.ns = c->now_ns;
	return txn_put(c->t, key_of(c, v), snapshot_plan_fields, &plan, e);
}

int snapshot_plan_drop(struct command_env *c, const struct volume *v, struct err *e)
{
	return txn_del(c->t, key_of(c, v), e);
}

int snapshot_plan_cancel(struct command_env *c, const struct volume *v, struct err *e)
{
	struct snapshot_plan plan = { 0 };

	if (txn_get(c->t, c->a, key_of(c, v), snapshot_plan_fields, &plan, e) < 0)
		return -1;
	if (!plan.pending && !plan.turn.error.n)
		return 0;
	plan.turn.retry = plan.turn.error.n; /* with other files, and maybe on another node */
	if (plan.pending)
		plan.error = STR("the volume was restored meanwhile, or has failed over");
	plan.pending = false;
	return txn_put(c->t, key_of(c, v), snapshot_plan_fields, &plan, e);
}

static int load(struct command_env *c, struct str name, struct volume *v,
                struct snapshot_plan *plan, struct err *e)
{
	*plan = (struct snapshot_plan){ .account = c->account, .volume = name };
	if (volume_load(c, name, v, e))
		return -1;
	return txn_get(c->t, c->a, key_of(c, v), snapshot_plan_fields, plan, e) < 0 ? -1 : 0;
}

/* The new interval counts from the last snapshot. A retry is not put off. */
static int plan_reschedule(struct command_env *c, const struct volume *v, int64_t from_ns,
                           int64_t to_ns, struct err *e)
{
	struct snapshot_plan plan = { .account = v->account, .volume = v->name };

	if (txn_get(c->t, c->a, key_of(c, v), snapshot_plan_fields, &plan, e) < 0)
		return -1;
	if (!to_ns) {
		plan.due.ns = 0;
		plan.schedule_error = STR_NONE;
	} else if (!plan.due.ns) {
		plan.due.ns = c->now_ns;
	} else if (to_ns < from_ns || (to_ns > from_ns && !plan.schedule_error.n)) {
		plan.due.ns = MAX(plan.due.ns - from_ns + to_ns, c->now_ns);
	}
	return txn_put(c->t, key_of(c, v), snapshot_plan_fields, &plan, e);
}

static bool is_mount_of(const struct mount_point *m, struct str volume)
{
	return str_is(m->type, "volume") && str_eq(m->name, volume);
}

/* A node learns from its containers' mounts which of them may be started elsewhere, and the size.
 */
static int mounts_update(struct command_env *c, const struct volume *v, struct err *e)
{
	auto_scan s =
		scan_all(c, key_prefix(c->a, KEY_CONTAINER, v->account), container_held_fields, e);
	struct strs users = { 0 };
	struct container user;

	while (SCAN_NEXT(&s, &user))
		for (size_t i = 0; i < user.mounts.n; i++)
			if (is_mount_of(&user.mounts.v[i], v->name))
				strs_add(c->a, &users, arena_str(c->a, user.id));
	if (s.rc)
		return -1;
	for (size_t i = 0; i < users.n; i++) {
		struct container ct = { 0 };

		if (container_load(c, users.v[i], &ct, e))
			return -1;
		for (size_t k = 0; k < ct.mounts.n; k++)
			if (is_mount_of(&ct.mounts.v[k], v->name)) {
				ct.mounts.v[k].options = v->options;
				ct.mounts.v[k].tmpfs_size = v->size;
			}
		if (container_save(c, &ct, e) || event_container(c, &ct, "update", NULL, e))
			return -1;
	}
	return 0;
}

/* The schedule of a volume with scope=node is that of each node's volume. */
static int node_volumes_follow(struct command_env *c, const struct volume *v, struct err *e)
{
	struct node_volumes all;

	if (node_volumes_of(c, v, &all, e))
		return -1;
	for (struct volume *it = all.v; it < all.v + all.n; it++) {
		struct pairs options = snapshot_options_replace(c->a, &it->options, &v->options);

		if (snapshot_schedule_set(c, it, options, e) < 0)
			return -1;
	}
	return 0;
}

/* If this label differs from its file, Compose offers to delete the volume. */
static void compose_hash_drop(struct command_env *c, struct volume *v)
{
	struct pair hash = { .key = STR("com.docker.compose.config-hash") };

	v->labels = pairs_except(c->a, &v->labels, &(struct pairs){ &hash, 1 });
}

int snapshot_schedule_set(struct command_env *c, struct volume *v, struct pairs options,
                          struct err *e)
{
	bool is_switched = volume_follows_project(&v->options) != volume_follows_project(&options);
	struct snapshot_schedule has, wants;

	if (snapshot_schedule_parse(&v->options, &has, e) ||
	    snapshot_schedule_parse(&options, &wants, e))
		return -1;
	if (snapshot_schedule_eq(&has, &wants) && !is_switched)
		return 0;
	if (snapshot_schedule_effective(&v->options, &has, e) ||
	    snapshot_schedule_effective(&options, &wants, e))
		return -1;
	if (pairs_get(&options, STR("type")))
		return err_set(e, EINVAL, "only volumes without a type have snapshots");
	if (drbd_volume_options_check(&options, v->size, e) || volume_scope_check(&options, e))
		return -1;
	v->options = options;
	if (!is_switched)
		compose_hash_drop(c, v);
	if (volume_save(c, v, e) || plan_reschedule(c, v, has.interval_ns, wants.interval_ns, e))
		return -1;
	if (wants.failover && !has.failover && v->node.n && place_lost(c, v->node))
		return err_set(e, EBUSY,
		               "its node is lost, so it is too late for failover; use `triton "
		               "volume restore`");
	if (has.failover != wants.failover &&
	    (mounts_update(c, v, e) || standby_refresh(c, v->name, e)))
		return -1;
	if (node_volumes_follow(c, v, e))
		return -1;
	return event_add(c, "volume", "update", v->name, STR_NONE, &options, e) ? -1 : 1;
}

static int size_store(struct command_env *c, struct volume *v, struct str text, int64_t size,
                      struct err *e)
{
	v->size = size;
	pairs_set(c->a, &v->options, STR("size"), text);
	compose_hash_drop(c, v);
	return volume_save(c, v, e) || mounts_update(c, v, e) ||
	                       event_add(c, "volume", "update", v->name, STR_NONE, &v->options, e)
	               ? -1
	               : 0;
}

static int size_set(struct command_env *c, struct volume *v, struct str text, struct err *e)
{
	struct node_volumes all;
	int64_t size;

	if (records_require(c, RECORDS_0_9, "a new size", e) || volume_size_parse(text, &size, e))
		return -1;
	if (pairs_get(&v->options, STR("type")) || volume_has_two_copies(&v->options))
		return err_set(e, EINVAL,
		               "the size of a volume with a type or with two copies cannot change; "
		               "create another, and copy the files");
	if (node_volumes_of(c, v, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (size_store(c, &all.v[i], text, size, e))
			return -1;
	return size_store(c, v, text, size, e);
}

COMMAND(cmd_volume_set)
{
	const struct volume *q = in;
	const struct str *size = pairs_get(&q->options, STR("size"));
	struct pairs schedule = { 0 };
	struct volume v = { 0 };

	if (attributes_check("options of a volume", &q->options, e) ||
	    volume_load(c, q->name, &v, e))
		return -1;
	for (const struct pair *it = q->options.v; it < q->options.v + q->options.n; it++)
		if (snapshot_is_option(it->key))
			pairs_add(c->a, &schedule, it->key, it->val);
		else if (!str_is(it->key, "size"))
			return err_set(e, EINVAL,
			               "the option %.*s cannot change; only size, snapshot, keep, "
			               "keep-hourly, keep-daily and failover can",
			               STR_ARG(str_head(it->key, 40)));
	if ((size && size_set(c, &v, *size, e)) ||
	    snapshot_schedule_set(c, &v, snapshot_options_edit(c->a, &v.options, &schedule), e) < 0)
		return err_wrap(e, "volume %.*s", STR_ARG(v.name));
	*result = rec_encode_arena(c->a, volume_fields, &v);
	return 0;
}

int volume_check_copyable(const struct volume *v, bool is_lost, struct err *e)
{
	if (volume_check_not_held(v, e) || volume_check_single(v, e))
		return -1;
	if (pairs_get(&v->options, STR("type")))
		return err_set(e, EINVAL,
		               "volume %.*s has a type; only ordinary volumes have snapshots",
		               STR_ARG(v->name));
	if (!v->node.n)
		return err_set(e, EINVAL, "volume %.*s has no files: no container has used it yet",
		               STR_ARG(v->name));
	if (is_lost)
		return err_set(e, EBUSY,
		               "the node of volume %.*s is lost; wait for it, or restore an "
		               "earlier snapshot",
		               STR_ARG(v->name));
	return 0;
}

static int request(struct command_env *c, struct str volume, const struct snapshot_plan *q,
                   struct str *result, struct err *e)
{
	struct snapshot_plan plan;
	struct volume v = { 0 };

	if (load(c, volume, &v, &plan, e) || volume_check_copyable(&v, place_lost(c, v.node), e))
		return -1;
	if (plan.pending)
		return err_set(e, EBUSY, "snapshot %.*s@%.*s is being taken; wait for it",
		               STR_ARG(v.name), STR_ARG(plan.name));
	plan.name = q->name;
	plan.with = q->with;
	plan.taker = q->taker;
	plan.pending = true;
	plan.error = STR_NONE;
	plan.storing = false;
	plan.bytes_total = plan.bytes_done = plan.frozen_ms = 0;
	*result = rec_encode_arena(c->a, snapshot_plan_fields, &plan);
	return txn_put_raw(c->t, key_of(c, &v), *result, e);
}

COMMAND(cmd_volume_snapshot)
{
	struct snapshot_plan *q = in;
	struct volume first = { 0 };

	if (volume_load(c, q->volume, &first, e))
		return -1;
	q->taker = q->with.n > 1 && records_known(c, RECORDS_0_9) ? first.node : STR_NONE;
	for (const struct str *other = q->with.v; other < q->with.v + q->with.n; other++)
		if (!str_eq(*other, q->volume) && request(c, *other, q, result, e))
			return -1;
	return request(c, q->volume, q, result, e);
}

/* Keeps the rhythm, but does not catch up on missed turns. */
static int schedule_next(struct command_env *c, const struct volume *v, struct snapshot_plan *plan,
                         struct err *e)
{
	struct snapshot_schedule s;

	if (snapshot_schedule_effective(&v->options, &s, e))
		return -1;
	if (plan->schedule_error.n)
		plan->due.ns = c->now_ns + MIN(s.interval_ns, RETRY_NS);
	else
		plan->due.ns = MAX(MIN(plan->due.ns, c->now_ns) + s.interval_ns,
		                   c->now_ns + s.interval_ns / 2);
	return 0;
}

static bool is_restored_since(struct command_env *c, const struct volume *v, int64_t ns)
{
	struct volume_restore last = { 0 };

	restore_load(c, v->name, &last, NULL);
	return str_is(v->hold, HOLD_REPLACE) ||
	       (ns < last.origin_installed.ns && last.origin_installed.ns <= c->now_ns);
}

/* A turn that a restore has overtaken has not failed, and is still due. */
static int default_turn_end(struct command_env *c, const struct volume *v,
                            struct snapshot_plan *plan, struct default_turn turn, struct err *e)
{
	if (!sender_acts_for(c, v->node))
		return err_set(e, ENOENT, "the snapshot is no longer this node's to take");
	if (turn.error.n && is_restored_since(c, v, turn.current.ns))
		return 0;
	turn.ended.ns = c->now_ns;
	if (plan->turn.outdated.ns > turn.current.ns)
		turn.outdated = plan->turn.outdated;
	if (turn.error.n) {
		int64_t interval_ns = default_snapshot_interval(command_state(c));

		turn.rest_ns = MAX(turn.rest_ns, default_turn_backoff(&plan->turn, interval_ns));
		turn.snapshot = plan->turn.snapshot;
		turn.current = plan->turn.current;
	}
	plan->turn = turn;
	return txn_put(c->t, key_of(c, v), snapshot_plan_fields, plan, e);
}

/* With `turn`, it is about the default schedule. Otherwise `due` says which scheduled snapshot it
 * is about; without that, `name` says which requested one. */
COMMAND(cmd_volume_snapshot_report)
{
	const struct snapshot_plan *q = in;
	struct snapshot_plan plan;
	struct volume v = { 0 };

	if (load(c, q->volume, &v, &plan, e))
		return -1;
	if (!q->pending && (q->frozen_ms || !(q->error.n || q->turn.error.n))) {
		plan.former_pause_ms = plan.last_pause_ms;
		plan.last_pause_ms = q->frozen_ms;
	}
	if (!q->pending)
		plan.tracking = q->tracking;
	if (q->turn.current.ns)
		return default_turn_end(c, &v, &plan, q->turn, e);
	if (!sender_acts_for(c, q->due.ns ? v.node : snapshot_taker(command_state(c), &v, &plan)) ||
	    (q->due.ns ? q->due.ns != plan.due.ns : !plan.pending || !str_eq(q->name, plan.name)))
		return err_set(e, ENOENT, "the snapshot is no longer this node's to take");
	if (q->due.ns) {
		plan.schedule_error = q->error;
		if (schedule_next(c, &v, &plan, e))
			return -1;
	} else {
		plan.pending = q->pending;
		plan.error = q->error;
		plan.storing = q->storing;
		plan.bytes_total = q->bytes_total;
		plan.bytes_done = q->bytes_done;
		plan.frozen_ms = q->frozen_ms;
		/* Whatever made the schedule fail may be mended, so its retry need not wait. */
		if (!q->pending && !q->error.n && plan.schedule_error.n && plan.due.ns)
			plan.due.ns = MIN(plan.due.ns, c->now_ns);
		plan.turn.retry |= !q->pending && !q->error.n && plan.turn.error.n;
	}
	if (!plan.pending)
		plan.with.n = plan.taker.n = 0;
	if (!q->pending && standby_refresh(c, v.name, e))
		return -1;
	return txn_put(c->t, key_of(c, &v), snapshot_plan_fields, &plan, e);
}

COMMAND(cmd_volume_restored)
{
	const struct volume *q = in;
	struct volume v = { 0 };

	if (volume_load(c, q->name, &v, e))
		return -1;
	if (v.created.ns != q->created.ns || !str_is(v.hold, HOLD_RESTORE))
		return err_set(e, ENOENT, "volume %.*s was removed during the restore",
		               STR_ARG(v.name));
	v.hold = STR_NONE;
	return q->hold.n ? volume_discard(c, v.account, v.name, e) : volume_save(c, &v, e);
}
