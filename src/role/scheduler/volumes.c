/* Which volumes with the option failover=snapshot the scheduler restores now. */
#include "role/scheduler/decisions.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/keys.h"
#include "model/node/failover.h"
#include "model/node/group.h"
#include "model/project/project.h"
#include "model/service/service.h"
#include "model/volume/volume_snapshot.h"
#include "store/backup/restored.h"
#include "store/view_records.h"

#include <stdlib.h>

#define RETRY_NS NS_PER_MINUTE
#define PASS_MAX 256

struct usage {
	struct volume volume;
	bool wanted, alive;
};

/* `triton restore --data` brings the volume back, after the images that its containers need. */
static bool awaits_backup(struct view_txn *t, struct arena *a, const struct volume *v)
{
	struct backup_status backup = { 0 };

	view_get(t, a, STR(KEY_BACKUP), backup_status_fields, &backup, NULL);
	return volume_awaits_backup(v, &backup);
}

static bool must_wait(struct view_txn *t, struct arena *a, const struct volume *v)
{
	struct volume_restore last = { 0 };

	if (view_get(t, a, key_make(a, KEY_RESTORE, v->account, v->name), volume_restore_fields,
	             &last, NULL) < 0)
		return true;
	if (awaits_backup(t, a, v))
		return true;
	if (restore_is_running(&last))
		return !last.switched;
	return last.failover && !last.installed &&
	       llabs(agreed_now_ns() - last.finished.ns) < RETRY_NS;
}

static struct str name_of(struct arena *a, struct str account, struct str volume)
{
	return arena_printf(a, "%.*s/%.*s", STR_ARG(account), STR_ARG(volume));
}

/* account/name -> struct usage */
static void find_candidates(struct view_txn *t, struct arena *a, struct str node, struct map *out)
{
	auto_records all = view_records(t, STR(KEY_VOLUME "/"), volume_fields, NULL);
	struct volume v;

	while (RECORDS_NEXT(&all, &v)) {
		struct usage *u;

		if (!str_eq(v.node, node) || !volume_fails_over(&v.options) ||
		    must_wait(t, &all.a, &v))
			continue;
		u = arena_new(a, struct usage);
		rec_copy(a, volume_fields, &u->volume, &v);
		map_put(out, str_drop(all.key, strlen(KEY_VOLUME "/")), u);
	}
}

static void find_users(struct view_txn *t, const struct map *candidates,
                       const struct liveness *liveness)
{
	auto_records all = view_records(t, STR(KEY_CONTAINER "/"), container_fields, NULL);
	struct container c;

	while (candidates->n && RECORDS_NEXT(&all, &c))
		for (size_t i = 0; container_is_wanted(&c) && i < c.mounts.n; i++) {
			struct usage *u =
				map_get(candidates, name_of(&all.a, c.account, c.mounts.v[i].name));

			if (!u)
				continue;
			u->wanted = true;
			u->alive |= str_eq(c.node, u->volume.node) &&
			            liveness_may_run(liveness, c.id, clock_mono_ms());
		}
}

/* A task that has no container yet wants its volume, too. */
static void find_pending_tasks(struct view_txn *t, const struct map *candidates)
{
	auto_records all = view_records(t, STR(KEY_TASK "/"), task_fields, NULL);
	struct task task;

	while (candidates->n && RECORDS_NEXT(&all, &task)) {
		struct usage *u = map_get(candidates, name_of(&all.a, task.account, task.awaits));

		if (u)
			u->wanted = true;
	}
}

/* The volumes of a project leave together: all of them, and none while any may still be in use. */
static void join_projects(struct arena *a, const struct map *candidates)
{
	auto_map alive = { 0 };
	struct usage *u;

	for (size_t at = 0; (u = map_next_value(candidates, &at));)
		if (u->alive && volume_fails_over_with_project(&u->volume))
			map_put(&alive, name_of(a, u->volume.account, volume_project(&u->volume)),
			        u);
	for (size_t at = 0; (u = map_next_value(candidates, &at));) {
		if (!volume_fails_over_with_project(&u->volume))
			continue;
		u->wanted |= volume_follows_project(&u->volume.options);
		u->alive =
			map_get(&alive, name_of(a, u->volume.account, volume_project(&u->volume)));
	}
}

struct volume_restores volumes_to_fail_over(struct view_txn *t, struct arena *a, struct str node,
                                            const struct liveness *liveness)
{
	struct volume_restores out = { 0 };
	auto_map candidates = { 0 };
	const struct usage *u;

	find_candidates(t, a, node, &candidates);
	find_users(t, &candidates, liveness);
	find_pending_tasks(t, &candidates);
	join_projects(a, &candidates);
	for (size_t at = 0; out.n < PASS_MAX && (u = map_next_value(&candidates, &at));) {
		if (!u->wanted || u->alive)
			continue;
		ARENA_APPEND(a, &out,
		             (struct volume_restore){ .account = u->volume.account,
		                                      .volume = u->volume.name,
		                                      .source = node,
		                                      .failover = true });
	}
	return out;
}

struct volume_standbys standbys_to_review(struct view_txn *t, struct arena *a)
{
	struct volume_standbys all = { 0 }, out = { 0 };

	if (view_list(t, a, STR(KEY_STANDBY "/"), volume_standby_fields, sizeof *all.v, &all, NULL))
		return out;
	for (const struct volume_standby *s = all.v; s < all.v + all.n; s++) {
		struct account owner = { 0 };
		struct node node = { 0 };
		auto_arena one = ARENA_INIT;
		struct volume v = { 0 };

		view_get(t, &one, key_make(&one, KEY_VOLUME, s->account, s->volume), volume_fields,
		         &v, NULL);
		view_get(t, &one, key_make(&one, KEY_NODE, s->node), node_fields, &node, NULL);
		view_get(t, &one, key_make(&one, KEY_ACCOUNT, s->account), account_fields, &owner,
		         NULL);
		if (!str_eq(s->home, v.node) || !group_suits(&node, &owner) || !node.id.n ||
		    str_is(node.state, "lost") || node_is_leaving(&node) || s->absent.ns)
			ARENA_APPEND(a, &out, *s);
	}
	return out;
}

struct drbd_volumes drbd_volumes_to_promote(struct view_txn *t, struct arena *a, struct str node,
                                            const struct liveness *liveness)
{
	struct drbd_volumes all = { 0 };
	auto_map candidates = { 0 };
	struct usage *usages;
	size_t n = 0;

	if (view_list(t, a, STR(KEY_DRBD_VOLUME "/"), drbd_volume_public_fields, sizeof *all.v,
	              &all, NULL))
		return (struct drbd_volumes){ 0 };
	usages = arena_new_n(a, struct usage, all.n);
	for (size_t i = 0; i < all.n; i++) {
		const struct drbd_volume *m = &all.v[i];

		if (!m->in_sync || !str_eq(m->home, node))
			continue;
		usages[i].volume.node = node;
		map_put(&candidates, name_of(a, m->account, m->volume), &usages[i]);
	}
	find_users(t, &candidates, liveness);
	for (size_t i = 0; i < all.n; i++)
		if (usages[i].volume.node.n && !usages[i].alive)
			all.v[n++] = all.v[i];
	return (struct drbd_volumes){ all.v, n };
}

bool container_awaits_restore(struct view_txn *t, struct str account, struct str id)
{
	auto_arena a = ARENA_INIT;
	struct container c = { 0 };

	view_get(t, &a, key_make(&a, KEY_CONTAINER, account, id), container_fields, &c, NULL);
	for (const struct mount_point *m = c.mounts.v; m < c.mounts.v + c.mounts.n; m++) {
		struct volume_restore r = { 0 };

		view_get(t, &a, key_make(&a, KEY_RESTORE, account, m->name), volume_restore_fields,
		         &r, NULL);
		if (restore_is_running(&r) || (r.switched && r.created.ns > c.started.ns))
			return true;
	}
	return false;
}
