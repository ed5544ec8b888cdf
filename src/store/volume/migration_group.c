/* Whatever shares a volume or a namespace moves together. A container on another node that uses one
 * of the volumes stays where it is, but is stopped with the rest, unless it is a bystander
 * (migration_users.c). */
#include "store/volume/migration.h"

#include "base/map_values.h"
#include "codec/json_format.h"
#include "model/container/reach.h"
#include "model/volume/share.h"
#include "sched/rules.h"
#include "store/node/groups.h"
#include "store/project/gather.h"
#include "store/service/service.h"
#include "store/volume/drbd_volume.h"
#include "store/volume/node_volume.h"
#include "store/volume/removed.h"

#include <errno.h>

#define CANDIDATES_MAX 16 /* nodes that are tried with the whole group */

/* --- members --- */

static const struct field mode_fields[] = {
	FIELD(4, host_config, network_mode, "NetworkMode", 0),
	FIELD(21, host_config, ipc_mode, "IpcMode", 0),
	FIELD(24, host_config, pid_mode, "PidMode", 0),
	FIELD_END,
};
const struct field container_tie_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD_OBJ(7, container, host, "host", 0, mode_fields),
	FIELD_LIST(15, container, mounts, "mounts", 0, mount_point_fields, struct mount_point),
	FIELD_END,
};

static struct strs needs_of(struct arena *a, const struct container *ct)
{
	const struct str modes[] = { ct->host.network_mode, ct->host.pid_mode, ct->host.ipc_mode };
	struct strs needs = { 0 };

	for (size_t i = 0; i < ct->mounts.n; i++)
		if (str_is(ct->mounts.v[i].type, "volume"))
			strs_add(a, &needs, ct->mounts.v[i].name);
	for (size_t i = 0; i < 3; i++)
		if (str_starts(modes[i], STR("container:")))
			strs_add(a, &needs, modes[i]);
	return needs;
}

struct user {
	struct str id;
	struct user *next;
};

/* Maps each volume's name, and each "container:ID", to a list of its users. */
static int ties_read(struct command_env *c, struct str account, struct arena *a, struct map *ties,
                     struct err *e)
{
	auto_scan s =
		scan_all(c, key_prefix(c->a, KEY_CONTAINER, account), container_tie_fields, e);
	struct container ct;

	while (SCAN_NEXT(&s, &ct)) {
		struct strs needs = needs_of(&s.scratch, &ct);

		for (size_t i = 0; i < needs.n; i++) {
			struct user *u = arena_new(a, struct user);

			u->id = ct.id; /* borrowed: nothing is written meanwhile */
			u->next = map_put(ties, needs.v[i], u);
		}
	}
	return s.rc;
}

static int check_movable(const struct container *ct, struct err *e)
{
	struct reach reach = reach_on(ct, NULL, REACH_ELSEWHERE);
	auto_arena a = ARENA_INIT;

	if (reach.cost > REACH_COPY)
		return err_set(e, EINVAL, "container %.*s cannot move: %s", STR_ARG(ct->name),
		               reach_explain(&a, &reach).p);
	if (ct->move)
		return err_set(e, EBUSY, "container %.*s is being rescheduled", STR_ARG(ct->name));
	return 0;
}

static int add_member(struct command_env *c, struct pairs *members, struct str key, struct str val,
                      struct err *e)
{
	if (members->n == MIGRATION_MEMBERS_MAX)
		return err_set(e, EINVAL,
		               "more than %d containers or volumes would have to move together; "
		               "remove those that are not needed",
		               MIGRATION_MEMBERS_MAX);
	pairs_add(c->a, members, key, val);
	return 0;
}

static int add_users(struct command_env *c, struct migration *m, const struct user *u,
                     struct err *e)
{
	for (; u; u = u->next)
		if (!pairs_get(&m->containers, u->id) &&
		    txn_has(c->t, key_make(c->a, KEY_CONTAINER, m->account, u->id)) &&
		    add_member(c, &m->containers, arena_str(c->a, u->id), STR_NONE, e))
			return -1;
	return 0;
}

static int add_volume_users(struct command_env *c, struct migration *m, const struct volume *v,
                            const struct user *u, struct err *e)
{
	for (; u; u = u->next) {
		struct container ct = { 0 };

		if (container_load(c, u->id, &ct, e))
			return -1;
		if (!user_is_bystander(c, m, &ct, v)) {
			if (add_users(c, m, &(struct user){ u->id, NULL }, e))
				return -1;
		} else if (!strs_has(&m->bystanders, ct.id)) {
			strs_add(c->a, &m->bystanders, ct.id);
		}
	}
	return 0;
}

static int add_needed(struct command_env *c, struct migration *m, const struct map *ties,
                      struct str need, struct err *e)
{
	struct volume v = { 0 };

	if (str_starts(need, STR("container:")))
		return add_users(c, m, &(struct user){ str_drop(need, 10), NULL }, e);
	if (m->leaves_volumes || pairs_get(&m->volumes, need))
		return 0;
	if (volume_load(c, need, &v, e))
		return -1;
	if (!str_eq(v.node, m->source))
		return 0;
	if (volume_type_of(&v.options).n && !str_is(volume_type_of(&v.options), "tmpfs"))
		return err_set(e, EINVAL, "volume %.*s cannot move: it is a host path",
		               STR_ARG(v.name));
	if ((!m->held && volume_check_not_held(&v, e)) ||
	    add_member(c, &m->volumes, v.name, arena_printf(c->a, "%lld", (long long)v.created.ns),
	               e))
		return -1;
	return add_volume_users(c, m, &v, map_get(ties, need), e);
}

static bool is_to_start(const struct migration *m, const struct container *ct)
{
	return m->if_idle && str_eq(ct->id, m->container);
}

/* One that was only created may have a client attached, who is about to start it there. */
static bool is_idle(const struct migration *m, const struct container *ct)
{
	return ct->want == WANT_STOPPED && !ct->task.dormant && !container_is_running(ct) &&
	       (ct->status != STATUS_CREATED || str_eq(ct->node, m->target) || is_to_start(m, ct));
}

static int follow_ties(struct command_env *c, struct migration *m, const struct map *ties,
                       size_t member, struct err *e)
{
	struct container ct = { 0 };
	struct strs needs;

	if (container_load(c, m->containers.v[member].key, &ct, e))
		return -1;
	m->containers.v[member].val = ct.node;
	if (m->if_idle && !m->held && !is_idle(m, &ct))
		return err_set(e, EBUSY, "container %.*s is using the volume", STR_ARG(ct.name));
	if (ct.want_paused)
		return err_set(e, EBUSY, "container %.*s is paused; unpause or stop it first",
		               STR_ARG(ct.name));
	if (!str_eq(ct.node, m->source))
		return place_reachable(c, &ct, e);
	if (check_movable(&ct, e))
		return -1;
	needs = needs_of(c->a, &ct);
	for (size_t i = 0; i < needs.n; i++)
		if (add_needed(c, m, ties, needs.v[i], e))
			return -1;
	return add_users(c, m, map_get(ties, arena_printf(c->a, "container:%.*s", STR_ARG(ct.id))),
	                 e);
}

int group_collect(struct command_env *c, struct migration *m, struct err *e)
{
	struct str first = m->volume.n
	                           ? m->volume
	                           : arena_printf(c->a, "container:%.*s", STR_ARG(m->container));
	auto_arena a = ARENA_INIT;
	auto_map ties = { 0 };

	m->volumes = m->containers = (struct pairs){ 0 };
	m->bystanders = (struct strs){ 0 };
	if (ties_read(c, m->account, &a, &ties, e) || add_needed(c, m, &ties, first, e))
		return -1;
	for (size_t member = 0, next = 0;; next++) {
		for (; member < m->containers.n; member++)
			if (follow_ties(c, m, &ties, member, e))
				return -1;
		if (next == m->companions.n)
			break;
		if (txn_has(c->t, key_make(c->a, KEY_VOLUME, m->account, m->companions.v[next])) &&
		    add_needed(c, m, &ties, m->companions.v[next], e))
			return -1;
	}
	if (!m->volumes.n && !(m->containers.n && str_eq(m->containers.v[0].val, m->source)))
		return err_set(e, ENOENT, "%.*s is no longer on node %.*s", STR_ARG(m->name),
		               STR_ARG(m->source_name));
	return 0;
}

static int movers_load(struct command_env *c, const struct migration *m, struct containers *out,
                       struct err *e)
{
	*out = (struct containers){ arena_new_n(c->a, struct container, m->containers.n), 0 };
	for (size_t i = 0; i < m->containers.n; i++)
		if (str_eq(m->containers.v[i].val, m->source) &&
		    container_load(c, m->containers.v[i].key, &out->v[out->n++], e))
			return -1;
	return 0;
}

/* --- the target --- */

/* The container's rules under `label`, and `more`. Whoever asks for a move overrides "node==". */
static int rules_merge(struct arena *a, const struct migration *m, const struct container *ct,
                       const char *label, struct strs more, struct pairs *labels, struct err *e)
{
	struct rules own;

	if (rules_of(a, &ct->config.labels, label, &own, e))
		return -1;
	for (size_t i = 0; i < own.n; i++)
		if (m->if_idle || m->vacates || !rule_is_pin(&own.v[i]))
			strs_add(a, &more, own.v[i].text);
	pairs_add(a, labels, str_of(label), json_strings(a, more));
	return 0;
}

/* Places one member as if nothing tied it to the others. */
static int place_alone(struct command_env *c, const struct migration *m, const struct container *ct,
                       struct str constraint, struct str *node, struct err *e)
{
	struct container alone = *ct;

	if (ct->task.id.n && !task_is_active(ct) && str_eq(ct->node, m->target))
		return 0; /* it never runs again, so the rules of its version do not matter */
	alone.node = m->source;
	alone.keeps_image = true; /* its writable layer comes along */
	alone.booking.released &= !is_to_start(m, ct);
	alone.mounts.n = 0;
	alone.host.network_mode = alone.host.pid_mode = alone.host.ipc_mode = STR_NONE;
	alone.config.labels = service_labels_of(c->a, ct);
	if (rules_merge(c->a, m, ct, LABEL_CONSTRAINTS, (struct strs){ &constraint, 1 },
	                &alone.config.labels, e) ||
	    rules_merge(c->a, m, ct, LABEL_AFFINITIES, m->affinities, &alone.config.labels, e) ||
	    place_choose(c, &alone, e))
		return -1;
	*node = alone.node;
	return 0;
}

/* All change their node first, so that affinities among them hold. */
static int rebook(struct command_env *c, struct migration *m, struct containers *movers,
                  struct err *e)
{
	struct str there = arena_printf(c->a, "node==%.*s", STR_ARG(m->target));

	if (node_check_open(c, m->target, &m->target_name, e) || drbd_volumes_move_check(c, m, e) ||
	    movers_load(c, m, movers, e) || node_volume_check_arrival(c, m->volume, m->target, e))
		return -1;
	for (size_t i = 0; i < m->volumes.n; i++)
		if (node_volume_check_arrival(c, m->volumes.v[i].key, m->target, e))
			return -1;
	for (struct container *ct = movers->v; ct < movers->v + movers->n; ct++) {
		if (place_book(c, ct, -1, e) || free_slot(c, ct, e))
			return -1;
		ct->node = m->target;
		if (txn_put(c->t, key_make(c->a, KEY_CONTAINER, ct->account, ct->id),
		            container_fields, ct, e))
			return -1;
	}
	for (struct container *ct = movers->v; ct < movers->v + movers->n; ct++)
		if (place_alone(c, m, ct, there, &ct->node, e) || place_book(c, ct, 1, e) ||
		    alloc_slot(c, ct->node, ct->id, &ct->uid_slot, e))
			return err_wrap(e, "node %.*s cannot take container %.*s",
			                STR_ARG(m->target_name), STR_ARG(ct->name));
	return 0;
}

int group_check_target(struct command_env *c, struct migration *m, struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	struct containers movers;
	int rc = rebook(c, m, &movers, e);

	return txn_undo(c->t, mark, e) ? -1 : rc;
}

int group_rehearse(struct command_env *c, struct migration *m, struct err *e)
{
	struct containers movers;

	if (rebook(c, m, &movers, e))
		return -1;
	for (size_t i = 0; i < m->volumes.n; i++) {
		struct volume v = { 0 };

		if (volume_load(c, m->volumes.v[i].key, &v, e))
			return -1;
		v.node = m->target;
		if (volume_save(c, &v, e))
			return -1;
	}
	return 0;
}

static void add_node(struct command_env *c, const struct migration *m, struct strs *nodes,
                     struct str node)
{
	if (node.n && !str_eq(node, m->source) && !strs_has(nodes, node))
		strs_add(c->a, nodes, node);
}

/* Where less would be served afterwards: the homes of the movers' other volumes, and the nodes of
 * the containers that stay. Not for the shared driver, whose users may be apart on purpose. */
static int meeting_nodes(struct command_env *c, const struct migration *m, struct strs *nodes,
                         struct err *e)
{
	for (size_t i = 0; i < m->containers.n; i++) {
		struct container ct = { 0 };

		if (container_load(c, m->containers.v[i].key, &ct, e))
			return -1;
		for (const struct mount_point *p = ct.mounts.v; p < ct.mounts.v + ct.mounts.n;
		     p++) {
			struct volume v = { 0 };

			if (!str_is(p->type, "volume") || str_is(p->driver, DRIVER_SHARED))
				continue;
			if (volume_load(c, p->name, &v, e))
				return -1;
			if (str_eq(ct.node, m->source))
				add_node(c, m, nodes, v.node);
			else if (pairs_get(&m->volumes, v.name))
				add_node(c, m, nodes, ct.node);
		}
	}
	return 0;
}

static bool takes_one_of(struct command_env *c, struct migration *m, const struct strs *nodes)
{
	for (size_t i = 0; i < nodes->n && i < CANDIDATES_MAX; i++) {
		m->target = nodes->v[i];
		if (group_check_target(c, m, &(struct err){ 0 }) == 0)
			return true;
	}
	return false;
}

bool group_joins_project(struct command_env *c, struct migration *m)
{
	struct kin kin;

	return kin_read(c, m, &kin, &(struct err){ 0 }) == 0 && takes_one_of(c, m, &kin.nodes);
}

static int choose_any(struct command_env *c, struct migration *m, struct err *e)
{
	struct str elsewhere = arena_printf(c->a, "node!=%.*s", STR_ARG(m->source));
	struct containers movers;
	struct strs open = { 0 };

	if (movers_load(c, m, &movers, e) || roomy_nodes_add(c, &open, CANDIDATES_MAX, e))
		return -1;
	if (movers.n && place_alone(c, m, movers.v, elsewhere, &m->target, e) == 0 &&
	    group_check_target(c, m, e) == 0)
		return 0;
	group_lacks_node(c, arena_printf(c->a, "to move %.*s to", STR_ARG(m->name)), e);
	for (size_t i = 0; i < open.n && e->code == ENOSPC; i++) {
		m->target = open.v[i];
		if (!str_eq(m->target, m->source) && group_check_target(c, m, e) == 0)
			return 0;
	}
	return -1;
}

/* The rest of the project will follow, so the target should have room for its containers too. */
static bool takes_project(struct command_env *c, struct migration *m, const struct kin *kin)
{
	struct migration whole = *m;

	if (!kin->containers.n || kin->containers.n > MIGRATION_MEMBERS_MAX)
		return false;
	whole.containers = (struct pairs){ 0 };
	for (size_t i = 0; i < m->containers.n; i++)
		pairs_add(c->a, &whole.containers, m->containers.v[i].key, m->containers.v[i].val);
	for (size_t i = 0; i < kin->containers.n; i++)
		pairs_add(c->a, &whole.containers, kin->containers.v[i], m->source);
	return choose_any(c, &whole, &(struct err){ 0 }) == 0 &&
	       takes_one_of(c, m, &(struct strs){ &whole.target, 1 });
}

int group_choose_target(struct command_env *c, struct migration *m, struct err *e)
{
	struct strs meet = { 0 };
	struct kin kin;

	m->target = drbd_volumes_move_target(c, m);
	if (m->target.n)
		return group_check_target(c, m, e);
	if (meeting_nodes(c, m, &meet, e) || kin_read(c, m, &kin, e))
		return -1;
	if (takes_one_of(c, m, &meet) || takes_one_of(c, m, &kin.nodes) ||
	    takes_project(c, m, &kin))
		return 0;
	return choose_any(c, m, e);
}

/* --- stopping and switching --- */

/* Tells a node to drop what it has of a container that is not placed there. */
static int evict(struct command_env *c, struct str node, struct str id, struct err *e)
{
	if (!txn_has(c->t, key_make(c->a, KEY_NODE, node)))
		return 0;
	return txn_put_raw(c->t, key_make(c->a, KEY_WORK, node, id), c->account, e);
}

void container_set_held(struct container *ct, bool held)
{
	ct->held = held;
	if (held)
		ct->held_gen = 0;
	if (!held || ct->want != WANT_RUNNING)
		return;
	ct->stop_signal = STR_NONE;
	ct->stop_timeout_s = container_stop_timeout(ct);
	if (container_runs_once(ct))
		ct->want = WANT_STOPPED;
	else
		ct->held_gen = ++ct->start_gen;
}

static int container_hold(struct command_env *c, const struct migration *m, struct str id,
                          struct err *e)
{
	struct container ct = { 0 };

	if (container_load(c, id, &ct, e))
		return e->code == ENOENT ? 0 : -1;
	container_set_held(&ct, m->held);
	if (!m->held && !str_eq(ct.node, m->target) && pairs_get(&m->containers, id) &&
	    evict(c, m->target, id, e))
		return -1;
	return container_save(c, &ct, e);
}

static int volume_hold(struct command_env *c, const struct migration *m, struct str name,
                       struct err *e)
{
	struct volume v = { 0 };

	if (volume_load(c, name, &v, e))
		return e->code == ENOENT ? 0 : -1;
	if (!m->held && !str_is(v.hold, HOLD_MOVE)) /* a new one of that name */
		return 0;
	v.hold = m->held ? STR(HOLD_MOVE) : STR_NONE;
	return volume_save(c, &v, e);
}

int group_hold(struct command_env *c, struct migration *m, bool on, struct err *e)
{
	struct pairs stops = migration_stops(c->a, m);

	if (m->held == on)
		return m->waiting.n ? users_end_wait(c, m, false, e) : 0;
	m->held = on;
	for (size_t i = 0; i < stops.n; i++)
		if (container_hold(c, m, stops.v[i].key, e))
			return -1;
	for (size_t i = 0; i < m->volumes.n; i++)
		if (volume_hold(c, m, m->volumes.v[i].key, e))
			return -1;
	return on && m->handover ? users_end_wait(c, m, true, e) : 0;
}

int group_switch(struct command_env *c, struct migration *m, struct err *e)
{
	struct pair route[] = { { STR("from"), m->source }, { STR("to"), m->target } };
	struct event moved = { .type = STR("volume"),
		               .action = STR("move"),
		               .account = m->account,
		               .attributes = { route, 2 } };
	struct containers movers;

	if (rebook(c, m, &movers, e))
		return -1;
	for (struct container *ct = movers.v; ct < movers.v + movers.n; ct++) {
		if (container_is_running(ct))
			return err_set(e, EAGAIN, "container %.*s still runs", STR_ARG(ct->name));
		if (ct->own.pool.n)
			ct->own.epoch = c->revision;
		if (container_save(c, ct, e) || evict(c, m->source, ct->id, e) ||
		    event_container(c, ct, "move", &(struct pairs){ route, 2 }, e))
			return -1;
	}
	for (size_t i = 0; i < m->volumes.n; i++) {
		struct volume v = { 0 };

		moved.id = m->volumes.v[i].key;
		if (volume_load(c, moved.id, &v, e) || removed_keep_moved(c, &v, m, e) ||
		    drbd_volume_move_switch(c, &v, m->target, e))
			return -1;
		v.node = m->target;
		if (volume_save(c, &v, e) || event_put(c, &moved, e))
			return -1;
	}
	m->switched = true;
	return group_hold(c, m, false, e);
}
