/* What a migration does to the users of its volumes before they stop. Those on other nodes only
 * pause (volume/share/share.h). A task on the source has the directory itself, so it must stop. It
 * is replaced on another node if the source is leaving, or if its service would be down otherwise.
 * Any other is restarted where it is. No task stops while it is in the rotation. */
#include "store/volume/migration.h"

#include "base/clock.h"
#include "model/container/reach.h"
#include "model/keys.h"
#include "store/node/groups.h"
#include "store/service/task.h"
#include "store/service/task_files.h"
#include "store/service/volumes.h"
#include "store/volume/places.h"

#include <errno.h>
#include <stdlib.h>

#define REPLACEMENT_NS NS_PER_MINUTE

/* How long a move waits for a container that runs once, or a job's run. A shutdown has 80 s for all
 * its moves. */
#define ONE_OFF_NS          (5 * NS_PER_MINUTE)
#define ONE_OFF_SHUTDOWN_NS (45 * NS_PER_SECOND)

/* --- who restarts --- */

static bool mounts_shared(const struct container *ct, const struct volume *v)
{
	for (const struct mount_point *p = ct->mounts.v; p < ct->mounts.v + ct->mounts.n; p++)
		if (str_is(p->type, "volume") && str_eq(p->name, v->name) &&
		    !mount_is_shared(p, v->driver))
			return false;
	return true;
}

static bool is_ended_task(const struct container *ct)
{
	return ct->task.id.n && (!task_is_active(ct) || ct->task.retired);
}

/* One on a lost node cannot write to the old copy, because its server ends on the source. */
bool user_is_bystander(struct command_env *c, const struct migration *m, const struct container *ct,
                       const struct volume *v)
{
	if (!m->handover || m->if_idle)
		return false;
	if (str_eq(ct->node, m->source) && task_stays_behind(c, ct, v->name))
		return true;
	if (str_eq(ct->node, m->source))
		return ct->task.id.n && mounts_shared(ct, v) &&
		       !task_keeps_files(command_state(c), ct) &&
		       (is_ended_task(ct) ||
		        reach_on(ct, NULL, REACH_ELSEWHERE).cost == REACH_FREE);
	return mounts_shared(ct, v) || is_ended_task(ct) || place_lost(c, ct->node);
}

static bool must_restart(struct command_env *c, const struct migration *m,
                         const struct container *ct, const struct served_mounts *served)
{
	for (const struct mount_point *p = ct->mounts.v; p < ct->mounts.v + ct->mounts.n; p++) {
		struct str mount = served_mount_name(c->a, ct->id, p->name);

		if (!str_is(p->type, "volume") || !pairs_get(&m->volumes, p->name))
			continue;
		if (str_eq(ct->node, m->source)
		            ? !strs_has(&served->pausable, mount)
		            : strs_has(&served->older, mount) && !place_lost(c, ct->node))
			return true;
	}
	return false;
}

static int choose_restarts(struct command_env *c, struct migration *m,
                           const struct served_mounts *served, struct err *e)
{
	m->paused_users = 0;
	for (size_t i = 0; i < m->bystanders.n; i++) {
		struct container ct = { 0 };

		if (pairs_get(&m->containers, m->bystanders.v[i]))
			continue;
		if (container_load(c, m->bystanders.v[i], &ct, e))
			return -1;
		if (!must_restart(c, m, &ct, served))
			m->paused_users += container_is_running(&ct);
		else if (ct.want_paused)
			return err_set(e, EBUSY,
			               "container %.*s is paused; unpause or stop it first",
			               STR_ARG(ct.name));
		else
			pairs_set(c->a, &m->restarts, ct.id, ct.node);
	}
	return 0;
}

/* --- their tasks --- */

struct member {
	struct container ct;
	struct task task;
};

DEFINE_LIST(members, struct member);

static int tasks_load(struct command_env *c, const struct migration *m, struct members *out,
                      struct err *e)
{
	struct pairs all = migration_stops(c->a, m);

	*out = (struct members){ 0 };
	for (size_t i = 0; i < all.n; i++) {
		struct member u = { 0 };

		if (container_load(c, all.v[i].key, &u.ct, e) && e->code != ENOENT)
			return -1;
		if (!u.ct.task.id.n || is_ended_task(&u.ct))
			continue;
		if (txn_get(c->t, c->a, task_key(c->a, m->account, u.ct.task.service, u.ct.task.id),
		            task_fields, &u.task, e) < 0)
			return -1;
		ARENA_APPEND(c->a, out, u);
	}
	return 0;
}

static int member_save(struct command_env *c, struct member *u, struct err *e)
{
	if (task_save(c, &u->task, e) || container_save(c, &u->ct, e))
		return -1;
	return service_due(c, u->task.account, u->task.service, c->now_ns, e);
}

static bool lacks_room(const struct task *t)
{
	return t->state == TASK_PENDING && t->refusals && !t->fits;
}

/* Another leader's clock may be behind. */
static bool has_passed(const struct command_env *c, int64_t since_ns, int64_t span_ns)
{
	return llabs(c->now_ns - since_ns) >= span_ns;
}

static bool can_be_replaced(struct command_env *c, const struct migration *m,
                            const struct member *u)
{
	if (!str_eq(u->ct.node, m->source) || pairs_get(&m->containers, u->ct.id))
		return false;
	if (u->task.anchored || task_keeps_files(command_state(c), &u->ct) ||
	    has_passed(c, m->history.v[m->history.n - 1].started.ns, REPLACEMENT_NS))
		return false;
	return u->task.goal != GOAL_RUN || !task_has_sibling(c, &u->task, lacks_room);
}

static bool serves_elsewhere(struct command_env *c, const struct task *t)
{
	struct str prefix = key_prefix(c->a, KEY_TASK, t->account, t->service);
	auto_scan s = scan_readable(c, prefix, task_fields, NULL);
	struct task sibling;

	while (SCAN_NEXT(&s, &sibling))
		if (sibling.serving && !str_eq(sibling.node, t->node))
			return true;
	return false;
}

/* Whether its service would be down if the tasks on the source restarted together. Only replicas
 * serve and have a slot: the task of a global service has no other node to go to. */
static bool must_make_way(struct command_env *c, const struct task *t)
{
	if (!t->slot)
		return false;
	return (t->serving || t->makes_way) && !serves_elsewhere(c, t);
}

/* Sets m->waiting while the planner replaces tasks of the source. */
static int replacements_await(struct command_env *c, struct migration *m, struct members *all,
                              struct err *e)
{
	struct node source = { 0 };
	bool leaves;

	if (node_get(c, m->source, &source, e) < 0)
		return -1;
	leaves = node_is_leaving(&source) || !group_suits_on(c, m->source, m->account);
	for (struct member *u = all->v; u < all->v + all->n; u++) {
		bool replaceable = can_be_replaced(c, m, u);
		bool makes_way = replaceable && !leaves && must_make_way(c, &u->task);

		if (makes_way || (replaceable && leaves))
			m->waiting = STR(WAITING_REPLACEMENT);
		if (makes_way && !u->task.makes_way) {
			u->task.makes_way = true;
			if (task_save_and_wake(c, &u->task, e))
				return -1;
		}
	}
	return 0;
}

static bool is_running_job(struct command_env *c, const struct container *ct)
{
	struct service s = { 0 };

	return ct->task.id.n && ct->want == WANT_RUNNING && container_is_running(ct) &&
	       !place_lost(c, ct->node) &&
	       txn_get(c->t, c->a, service_key(c->a, ct->account, ct->task.service), service_fields,
	               &s, &(struct err){ 0 }) == 1 &&
	       mode_is_job(s.spec.mode);
}

/* A container that runs once would not start again after the move, and the task of a job would
 * begin anew. This sets m->waiting while they have time to finish. */
static int one_offs_await(struct command_env *c, struct migration *m, struct err *e)
{
	struct pairs all = migration_stops(c->a, m);
	struct node source = { 0 };

	if (node_get(c, m->source, &source, e) < 0)
		return -1;
	if (has_passed(c, m->history.v[m->history.n - 1].started.ns,
	               source.shutdown ? ONE_OFF_SHUTDOWN_NS : ONE_OFF_NS))
		return 0;
	for (size_t i = 0; i < all.n; i++) {
		struct container ct = { 0 };

		if (container_load(c, all.v[i].key, &ct, e) && e->code != ENOENT)
			return -1;
		if (is_running_job(c, &ct) ||
		    (container_runs_once(&ct) &&
		     (ct.want == WANT_RUNNING || ct.want == WANT_REMOVED)))
			m->waiting =
				arena_printf(c->a, "container %.*s to finish", STR_ARG(ct.name));
	}
	return 0;
}

int users_prepare(struct command_env *c, struct migration *m, const struct served_mounts *served,
                  struct err *e)
{
	struct members all;

	m->waiting = STR_NONE;
	if (!m->handover)
		return 0;
	if (choose_restarts(c, m, served, e) || tasks_load(c, m, &all, e))
		return -1;
	if (replacements_await(c, m, &all, e) || one_offs_await(c, m, e))
		return -1;
	if (m->waiting.n)
		return 0;
	for (size_t i = 0; i < all.n; i++)
		if (task_withdraw(c, &all.v[i].task, e))
			return -1;
	for (size_t i = 0; i < all.n; i++)
		if (task_has_requests(c, &all.v[i].task))
			m->waiting = STR(WAITING_REQUESTS);
	return 0;
}

int users_end_wait(struct command_env *c, struct migration *m, bool held, struct err *e)
{
	struct members all;

	m->waiting = STR_NONE;
	if (tasks_load(c, m, &all, e))
		return -1;
	for (struct member *u = all.v; u < all.v + all.n; u++) {
		if (u->task.goal != GOAL_RUN || !(held || u->task.draining.ns || u->task.makes_way))
			continue;
		u->task.makes_way = false;
		u->task.draining.ns = 0;
		u->task.listens &= !held;
		if (member_save(c, u, e))
			return -1;
	}
	return 0;
}
