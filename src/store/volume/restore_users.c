#include "store/volume/restore.h"

#include "model/backup/backup.h"
#include "model/container/reach.h"
#include "model/volume/share.h"
#include "sched/watch.h"
#include "store/node/failover.h"
#include "store/node/node_rescue.h"
#include "store/project/gather.h"
#include "store/service/task.h"
#include "store/service/volumes.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/migration.h"
#include "store/volume/places.h"
#include "store/volume/volume_copy.h"

#include <errno.h>

#define NOTES_MAX     16
#define LEASE_LEFT_NS ((WATCH_MOVE_MS - WATCH_LOST_MS) * INT64_C(1000000)) /* of a lost node */

#define HEARTBEAT_LEASE_LEFT_NS (WATCH_MOVE_MS * INT64_C(1000000))

struct user {
	struct container ct;
	bool lost, stays_behind;
	struct str obstacle; /* why it cannot leave its lost node */
};

struct users {
	struct command_env *c;
	struct volume_restore *r;
	struct cluster dc;
	struct backup_status backup;
	struct user *v;
	size_t n;
};

/* --- who they are --- */

static bool joins(const struct container *ct, const struct container *other)
{
	const struct str modes[] = { ct->host.network_mode, ct->host.pid_mode, ct->host.ipc_mode };

	for (size_t i = 0; i < 3; i++)
		if (str_starts(modes[i], STR("container:")) &&
		    str_eq(str_drop(modes[i], strlen("container:")), other->id))
			return true;
	return false;
}

static bool belongs(const struct users *all, const struct container *ct)
{
	bool tied = false;

	for (const struct user *u = all->v; u < all->v + all->n; u++) {
		if (str_eq(u->ct.id, ct->id))
			return false;
		tied |= joins(ct, &u->ct) || (u->lost && joins(&u->ct, ct));
	}
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++)
		tied |= str_is(m->type, "volume") && str_eq(m->name, all->r->volume);
	return tied;
}

/* The ids of those that belong to the users, but are not among them yet. */
static int find_more(const struct users *all, struct strs *ids, struct err *e)
{
	struct command_env *c = all->c;
	auto_scan s = scan_all(c, key_prefix(c->a, KEY_CONTAINER, all->r->account),
	                       container_tie_fields, e);
	struct container ct;

	*ids = (struct strs){ 0 };
	while (SCAN_NEXT(&s, &ct))
		if (belongs(all, &ct))
			strs_add(c->a, ids, arena_str(c->a, ct.id));
	return s.rc;
}

static int collect(struct command_env *c, struct volume_restore *r, struct users *all,
                   struct err *e)
{
	struct strs found;

	*all = (struct users){ .c = c, .r = r };
	do {
		if (find_more(all, &found, e))
			return -1;
		if (all->n + found.n > MIGRATION_MEMBERS_MAX)
			return err_set(
				e, EINVAL,
				"more than %d containers depend on volume %.*s; remove those "
				"that are not needed",
				MIGRATION_MEMBERS_MAX, STR_ARG(r->volume));
		for (size_t i = 0; i < found.n; i++) {
			struct user u = { 0 };

			if (container_load(c, found.v[i], &u.ct, e))
				return -1;
			u.lost = place_lost(c, u.ct.node) ||
			         (r->source_lost && str_eq(u.ct.node, r->source));
			u.stays_behind = u.lost && task_stays_behind(c, &u.ct, r->volume);
			ARENA_APPEND(c->a, all, u);
		}
	} while (found.n);
	if (txn_get(c->t, c->a, STR(KEY_BACKUP), backup_status_fields, &all->backup, e) < 0)
		return -1;
	return cluster_load(c, &all->dc, e);
}

/* Whether the mount is of a volume other than the restored one, and that has a home. */
static bool other_volume(const struct users *all, const struct mount_point *m, struct volume *v)
{
	*v = (struct volume){ 0 };
	return str_is(m->type, "volume") && !str_eq(m->name, all->r->volume) &&
	       volume_load(all->c, m->name, v, NULL) == 0 && v->node.n;
}

/* --- who can leave a lost node --- */

static struct str own_obstacle(const struct users *all, const struct container *ct)
{
	struct reach reach = reach_on(ct, NULL, REACH_ELSEWHERE);

	if (reach.cost > REACH_MOVE)
		return reach_explain(all->c->a, &reach);
	if (all->r->failover && failover_address_is_stuck(ct, &all->dc))
		return STR("its static address may still be in use there");
	return STR_NONE;
}

/* Whether an anonymous volume on a lost node is restored rather than emptied, and from what. */
static bool is_brought_back(const struct users *all, const struct container *ct,
                            const struct volume *v, struct volume_copy *copy)
{
	struct site at;
	struct err e;

	if (!v->anonymous || ct->task.id.n || all->r->failover ||
	    site_read(command_state(all->c), v->account, v->name, &at, &e))
		return false;
	*copy = at.copy;
	return node_needs_rescue(&at.home) && volume_copy_is_restorable(copy);
}

/* Its files go with the container, as the writable layer does. An anonymous volume may hold what
 * matters most, so only a person decides that, and not while its backup is being restored. A task
 * gets a new one with each restart anyway. */
static bool starts_empty(const struct users *all, const struct container *ct,
                         const struct volume *v)
{
	if (is_brought_back(all, ct, v, &(struct volume_copy){ 0 }))
		return false;
	return str_is(volume_type_of(&v->options), "tmpfs") ||
	       (v->anonymous && (ct->task.id.n || !all->r->failover) && !all->backup.restoring.n);
}

/* `eventually`: not counting volumes whose own restore can be expected. */
static struct str volume_obstacle(const struct users *all, const struct container *ct,
                                  bool eventually)
{
	struct volume v;

	for (size_t i = 0; i < ct->mounts.n; i++)
		if (other_volume(all, &ct->mounts.v[i], &v) && place_lost(all->c, v.node) &&
		    !starts_empty(all, ct, &v) &&
		    !(eventually && (!all->r->failover || volume_fails_over(&v.options) ||
		                     drbd_volume_can_follow(all->c, &v, all->r->target))))
			return arena_printf(all->c->a, "its volume %.*s is not restored",
			                    STR_ARG(v.name));
	return STR_NONE;
}

/* A task that can reach the volume from any node does not follow it. Its service replaces it, and
 * so keeps to its own rules of placement. */
static bool is_replaced(const struct user *u)
{
	return u->ct.task.id.n && (u->stays_behind || container_moves(&u->ct));
}

static bool would_leave(const struct users *all, const struct user *u)
{
	if (container_runs_once(&u->ct) && (u->ct.want == WANT_RUNNING || u->ct.held))
		return false; /* it may have begun, so it ends where it is */
	return u->lost && !is_replaced(u) && u->ct.want != WANT_REMOVED &&
	       (!all->r->failover || container_is_wanted(&u->ct));
}

/* Those that share a namespace leave together or not at all. */
static void find_obstacles(struct users *all, bool eventually)
{
	struct user *end = all->v + all->n;
	bool changed = true;

	for (struct user *u = all->v; u < end; u++) {
		if (would_leave(all, u))
			u->obstacle = own_obstacle(all, &u->ct);
		if (would_leave(all, u) && !u->obstacle.n)
			u->obstacle = volume_obstacle(all, &u->ct, eventually);
	}
	while (changed) {
		changed = false;
		for (struct user *u = all->v; u < end; u++)
			for (struct user *o = all->v; !u->obstacle.n && o < end; o++)
				if (o->obstacle.n &&
				    (joins(&u->ct, &o->ct) || joins(&o->ct, &u->ct))) {
					u->obstacle =
						STR("it shares a namespace with one that stays");
					changed = true;
				}
	}
}

static bool leaves(const struct users *all, const struct user *u)
{
	return would_leave(all, u) && !u->obstacle.n;
}

/* Those that leave `node`, in the form in which a migration places its containers. */
static struct migration group_from(const struct users *all, struct str node)
{
	struct migration m = { .account = all->r->account,
		               .name = all->r->volume,
		               .volume = all->r->volume,
		               .source = node,
		               .target = all->r->target };

	for (const struct user *u = all->v; u < all->v + all->n; u++)
		if (leaves(all, u) && str_eq(u->ct.node, node))
			pairs_add(all->c->a, &m.containers, u->ct.id, node);
	return m;
}

/* --- the target --- */

/* Where another volume of these containers is, or is going; else "". */
static struct str node_of_siblings(const struct users *all)
{
	for (const struct user *u = all->v; u < all->v + all->n; u++)
		for (size_t i = 0; u->lost && i < u->ct.mounts.n; i++) {
			struct volume_restore other = { 0 };
			struct volume v;

			if (!other_volume(all, &u->ct.mounts.v[i], &v))
				continue;
			if (!place_lost(all->c, v.node))
				return v.node;
			if (restore_load(all->c, v.name, &other, NULL) == 1 &&
			    restore_is_running(&other))
				return other.target;
		}
	return STR_NONE;
}

/* A failover discards writes, so it must bring some container back. But a volume that nothing uses
 * stays with the others of its project. */
static int check_benefit(const struct users *all, struct err *e)
{
	struct volume v = { 0 };
	bool is_wanted = false;

	if (task_awaits_volume(all->c, all->r->account, all->r->volume))
		return 0;
	for (const struct user *u = all->v; u < all->v + all->n; u++)
		is_wanted |= container_is_wanted(&u->ct);
	if (!is_wanted && volume_load(all->c, all->r->volume, &v, e) == 0 &&
	    (all->r->set.n || volume_follows_project(&v.options)))
		return 0;
	err_set(e, EBUSY, RESTORE_UNWANTED);
	for (const struct user *u = all->v; u < all->v + all->n; u++) {
		if (container_is_wanted(&u->ct) && (!u->lost || leaves(all, u) || is_replaced(u)))
			return 0;
		if (u->obstacle.n)
			err_set(e, EBUSY, "container %.*s cannot leave its lost node: %.*s",
			        STR_ARG(u->ct.name), STR_ARG(u->obstacle));
	}
	return -1;
}

int restore_check_failover(struct command_env *c, struct volume_restore *r, bool lease_over,
                           struct err *e)
{
	struct users all;

	if (collect(c, r, &all, e))
		return -1;
	find_obstacles(&all, true);
	for (const struct user *u = all.v; !lease_over && u < all.v + all.n; u++)
		if (u->lost && container_needs_lease(&u->ct, &all.dc))
			return err_set(e, EAGAIN, "container %.*s may still run on its lost node",
			               STR_ARG(u->ct.name));
	return all.n ? check_benefit(&all, e) : 0;
}

/* Of two volumes that have chosen already, the one with the first name keeps its standby. */
static struct str partner_of(const struct users *all, const struct volume_standby *own,
                             const struct volume *v)
{
	struct volume_standby s;
	struct drbd_volume mirror;

	if (!str_eq(v->node, own->home))
		return v->node;
	if (drbd_volume_load(all->c, v->account, v->name, &mirror, NULL) == 1)
		return mirror.standby;
	standby_load(all->c, v->name, &s, NULL);
	return !own->node.n || str_cmp(v->name, own->volume) < 0 ? s.node : STR_NONE;
}

int restore_foresee(struct command_env *c, const struct volume_standby *s, struct migration *m,
                    struct str *partner, struct err *e)
{
	struct volume_restore r = { .account = s->account,
		                    .volume = s->volume,
		                    .source = s->home,
		                    .source_lost = true,
		                    .failover = true };
	struct kin kin = { 0 };
	struct users all;
	struct volume v;

	if (collect(c, &r, &all, e))
		return -1;
	find_obstacles(&all, true);
	*m = group_from(&all, r.source);
	*partner = STR_NONE;
	for (const struct user *u = all.v; u < all.v + all.n; u++)
		for (size_t i = 0; u->lost && !partner->n && i < u->ct.mounts.n; i++)
			if (other_volume(&all, &u->ct.mounts.v[i], &v))
				*partner = partner_of(&all, s, &v);
	if (!partner->n && kin_read(c, m, &kin, e))
		return -1;
	for (size_t i = 0; !partner->n && i < kin.volumes.n; i++) {
		v = (struct volume){ 0 };
		if (volume_load(c, kin.volumes.v[i], &v, e))
			return -1;
		*partner = partner_of(&all, s, &v);
	}
	return 0;
}

static bool can_take(struct command_env *c, struct migration *m, struct str node)
{
	m->target = node;
	return node.n && group_check_target(c, m, &(struct err){ 0 }) == 0;
}

/* A standby whose last update has failed is no better than any other node. After the loss of all
 * nodes, a volume returns to the machine with its home's name, which is what constraints and the
 * names of node volumes mean. */
static int target_find(const struct users *all, const struct volume_standby *standby,
                       struct migration *m, struct err *e)
{
	struct command_env *c = all->c;

	if (can_take(c, m, node_of_siblings(all)) ||
	    can_take(c, m, node_successor(c, all->r->source)) ||
	    can_take(c, m, drbd_volume_restore_target(c, all->r->volume)) ||
	    group_joins_project(c, m) || (!standby->error.n && can_take(c, m, standby->node)))
		return 0;
	return group_choose_target(c, m, e);
}

/* It must have room also for those that wait for another volume. */
int restore_take_target(struct command_env *c, struct volume_restore *r, struct str node,
                        struct err *e)
{
	struct volume_standby standby;
	struct migration m;
	struct users all;

	if (collect(c, r, &all, e) || standby_load(c, r->volume, &standby, e) < 0)
		return -1;
	find_obstacles(&all, true);
	if (r->failover && check_benefit(&all, e))
		return -1;
	m = group_from(&all, r->source);
	m.target = node;
	if (node.n ? group_check_target(c, &m, e) : target_find(&all, &standby, &m, e))
		return -1;
	r->target = m.target;
	r->target_name = m.target_name;
	r->staging = str_eq(r->target, standby.node) ? standby.id : STR_NONE;
	return 0;
}

int restore_choose_target(struct command_env *c, struct volume_restore *r, struct err *e)
{
	return restore_take_target(c, r, STR_NONE, e);
}

/* One that cannot begin, or has begun already, does not hold up the volume that was asked for. */
int restore_anonymous_volumes(struct command_env *c, struct volume_restore *r, struct err *e)
{
	struct volume_copy copy;
	struct users all;
	struct volume v = { 0 };
	struct err ignored;

	if (volume_load(c, r->volume, &v, e) || collect(c, r, &all, e))
		return -1;
	if (v.anonymous)
		return 0;
	for (const struct user *u = all.v; u < all.v + all.n; u++)
		for (size_t i = 0; would_leave(&all, u) && i < u->ct.mounts.n; i++) {
			struct copy_restore q;

			if (!other_volume(&all, &u->ct.mounts.v[i], &v) ||
			    !is_brought_back(&all, &u->ct, &v, &copy))
				continue;
			q = volume_copy_restore(c->a, &v, &copy);
			command_nest(c, q.cmd, q.fields, q.payload, NULL, &ignored);
		}
	return 0;
}

/* --- holding --- */

static void note(struct users *all, struct str text)
{
	if (all->r->notes.n < NOTES_MAX)
		strs_add(all->c->a, &all->r->notes, text);
}

static int take_empty_volumes(struct users *all, const struct container *ct, struct err *e)
{
	struct volume v;

	for (size_t i = 0; i < ct->mounts.n; i++) {
		if (!other_volume(all, &ct->mounts.v[i], &v) || !place_lost(all->c, v.node))
			continue;
		if (volume_rehome(all->c, &v, all->r->target, e))
			return -1;
		if (v.anonymous)
			note(all,
			     arena_printf(all->c->a,
			                  "the anonymous volume at %.*s in container %.*s starts "
			                  "empty",
			                  STR_ARG(str_head(ct->mounts.v[i].destination, 200)),
			                  STR_ARG(ct->name)));
	}
	return 0;
}

/* For how long it may run on after the restore has begun. Until then, the leader has answered the
 * heartbeats of one that is not fenced. */
static int64_t lease_left_ns(const struct users *all, const struct container *ct)
{
	struct node n = { 0 };

	if (container_is_fenced(ct, &all->dc))
		return LEASE_LEFT_NS;
	node_get(all->c, ct->node, &n, NULL);
	return container_needs_lease(ct, &all->dc) && n.server && container_is_running(ct)
	               ? HEARTBEAT_LEASE_LEFT_NS
	               : 0;
}

static int abandon(struct users *all, struct container *ct, struct err *e)
{
	struct command_env *c = all->c;
	int64_t left_ns = all->r->failover ? 0 : lease_left_ns(all, ct);

	if (left_ns && c->now_ns < all->r->created.ns + left_ns)
		return err_set(e, ETIME, "container %.*s may still run on its lost node",
		               STR_ARG(ct->name));
	if ((ct->want == WANT_RUNNING || container_is_running(ct)) &&
	    failover_abandon(c, ct, &all->dc, e))
		return -1;
	if (ct->status == STATUS_RESTARTING)
		ct->status = STATUS_EXITED;
	ct->initial.due = ct->initial.archives.n > 0;
	ct->error = STR_NONE;
	ct->next_start.ns = ct->error_code = ct->backoff_ms = 0;
	if (ct->want != WANT_RUNNING && free_ports(c, ct, e))
		return -1;
	return take_empty_volumes(all, ct, e);
}

/* Then the restore of its other volume takes it along, or says why not. The restore of a backup
 * comes to each volume in turn. */
static bool awaits_restore(const struct users *all, const struct container *ct)
{
	for (size_t i = 0; i < ct->mounts.n; i++) {
		struct volume_restore other = { 0 };
		struct volume v;

		if (!other_volume(all, &ct->mounts.v[i], &v))
			continue;
		if (all->backup.restoring.n && place_lost(all->c, v.node))
			return true;
		if (restore_load(all->c, v.name, &other, NULL) == 1 && restore_is_running(&other) &&
		    !other.switched)
			return true;
	}
	return false;
}

/* One that stays on a lost node is restarted too: it may be running there on the old files. */
static int hold(struct users *all, struct user *u, struct err *e)
{
	struct volume_restore *r = all->r;
	bool stays = u->lost && !leaves(all, u);

	if (u->obstacle.n && !awaits_restore(all, &u->ct))
		note(all, arena_printf(all->c->a, "container %.*s stays on its lost node: %.*s",
		                       STR_ARG(u->ct.name), STR_ARG(u->obstacle)));
	if (leaves(all, u) && abandon(all, &u->ct, e))
		return -1;
	r->restarted += !stays && u->ct.want == WANT_RUNNING;
	pairs_set(all->c->a, &r->containers, u->ct.id, leaves(all, u) ? r->target : u->ct.node);
	container_set_held(&u->ct, true);
	return container_save(all->c, &u->ct, e);
}

int restore_hold_users(struct command_env *outer, struct volume_restore *r, struct err *e)
{
	struct command_env env = *outer, *c = &env;
	struct strs nodes = { 0 };
	struct users all;

	env.returns_to = r->removed.n ? r->target : STR_NONE;
	if (collect(c, r, &all, e))
		return -1;
	find_obstacles(&all, false);
	for (struct user *u = all.v; u < all.v + all.n; u++) {
		if (hold(&all, u, e))
			return -1;
		if (leaves(&all, u) && !strs_has(&nodes, u->ct.node))
			strs_add(c->a, &nodes, u->ct.node);
	}
	for (size_t i = 0; i < nodes.n; i++) {
		struct migration m = group_from(&all, nodes.v[i]);

		if (group_switch(c, &m, e))
			return -1;
	}
	return 0;
}

static bool has_held_volume(struct command_env *c, const struct container *ct)
{
	for (const struct mount_point *m = ct->mounts.v; m < ct->mounts.v + ct->mounts.n; m++) {
		struct volume v = { 0 };

		if (str_is(m->type, "volume") && volume_load(c, m->name, &v, NULL) == 0 &&
		    (str_is(v.hold, HOLD_REPLACE) || str_is(v.hold, HOLD_MOVE)))
			return true;
	}
	return false;
}

int restore_release_users(struct command_env *c, const struct volume_restore *r, struct err *e)
{
	for (size_t i = 0; i < r->containers.n; i++) {
		struct container ct = { 0 };

		if (container_load(c, r->containers.v[i].key, &ct, e)) {
			if (e->code != ENOENT)
				return -1;
		} else if (!has_held_volume(c, &ct)) {
			container_set_held(&ct, false);
			if (container_save(c, &ct, e))
				return -1;
		}
	}
	return 0;
}
