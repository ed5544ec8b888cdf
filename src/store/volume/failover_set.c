/* The volumes that a project has on a lost node leave it as a set, in a failover and in the
 * node's removal. One command begins all their restores, and chooses their copies and one target.
 * Another switches them all, once each has been unpacked. Until then, the end of one is the end of
 * all. */
#include "store/volume/restore.h"

#include "base/find.h"
#include "model/container/instance.h"
#include "model/node/failover.h"
#include "model/project/project.h"
#include "store/node/shutdown.h"
#include "store/project/gather.h"
#include "store/service/task.h"
#include "store/volume/migration.h"
#include "store/volume/places.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/snapshot_set.h"
#include "store/volume/volume_copy.h"

#include <errno.h>

#define CANDIDATES_MAX 16 /* nodes that are tried with the whole set */

/* --- the beginning --- */

/* Without any, its driver says so. One that was stored during a switch is of the discarded files.
 */
static int snapshot_choose(struct command_env *c, const struct volume *v, struct volume_restore *r,
                           struct err *e)
{
	const struct copy_query q = { .snapshots = true, .unattended = true };
	const struct volume_snapshot *it;
	struct volume_snapshots all;
	struct volume_copy copy;
	struct str volume, name;

	if (volume_newest_copy(command_state(c), v, q, &copy, e))
		return -1;
	if (r->untouched)
		copy.ref = r->origin;
	else if (copy.kind != VOLUME_COPY_SNAPSHOT)
		return 0;
	if (r->snapshot.n || !str_cut(copy.ref, '@', &volume, &name))
		return 0;
	if (snapshots_list(command_state(c), v->account, volume, &all, e))
		return -1;
	if ((it = FIND_BY(&all, name, name))) {
		r->snapshot = copy.ref;
		r->taken = it->began;
	}
	return 0;
}

/* Each takes its room from those that follow. */
static int target_try(struct command_env *c, const struct volume_restores *set, struct str node,
                      struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	int rc = 0;

	for (struct volume_restore *r = set->v; !rc && r < set->v + set->n; r++) {
		struct volume_restore rehearsed;

		rc = r->removed.n ? 0 : restore_take_target(c, r, node, e);
		rehearsed = *r;
		rehearsed.created.ns = 0; /* it waits for no lease */
		rehearsed.containers = pairs_except(c->a, &r->containers, &(struct pairs){ 0 });
		rc = rc ?: restore_switch(c, &rehearsed, e);
	}
	return txn_undo(c->t, mark, e) ? -1 : rc;
}

/* The refusal is that of the best node. */
static int target_choose(struct command_env *c, const struct volume_restores *set, struct err *e)
{
	struct strs nodes = { 0 };
	struct err later;

	if (restore_choose_target(c, set->v, e))
		return -1;
	strs_add(c->a, &nodes, set->v->target);
	if (roomy_nodes_add(c, &nodes, CANDIDATES_MAX, e))
		return -1;
	for (size_t i = 0; i < nodes.n; i++)
		if (target_try(c, set, nodes.v[i], i ? &later : e) == 0)
			return 0;
	return -1;
}

static int plan(struct command_env *c, const struct volume_set *members,
                const struct volume_restores *set, struct err *e)
{
	for (size_t i = 0; i < set->n; i++)
		if (shutdown_check_failover(c, &set->v[i], e) ||
		    snapshot_choose(c, &members->v[i], &set->v[i], e))
			return -1;
	return target_choose(c, set, e);
}

static int members_read(struct command_env *c, const struct volume *v, struct volume_set *out,
                        struct err *e)
{
	auto_scan all = scan_copies(c, key_prefix(c->a, KEY_VOLUME, c->account), volume_fields, e);
	struct volume it;

	*out = (struct volume_set){ 0 };
	while (SCAN_NEXT(&all, &it))
		if (str_eq(it.node, v->node) && str_eq(volume_project(&it), volume_project(v)) &&
		    volume_fails_over(&it.options))
			ARENA_APPEND(c->a, out, it);
	return all.rc;
}

/* The scheduler asks for each volume, so all but the first find that it has begun. */
int failover_set_begin(struct command_env *c, const struct volume *v, struct volume_restore *q,
                       struct err *e)
{
	struct volume_restore last = { 0 };
	struct volume_restores set = { 0 };
	struct str id = str_head(alloc_id(c), 32);
	struct volume_set members;
	bool untouched = true;
	struct err why;
	int rc;

	if (restore_load(c, v->name, &last, e) < 0 || members_read(c, v, &members, e))
		return -1;
	if (!volume_follows_project(&v->options) &&
	    (members.n < 2 || members.n > PROJECT_VOLUMES_MAX))
		return restore_begin(c, q, e);
	if (last.set.n && restore_is_running(&last) && !last.switched) {
		*q = last;
		return 0;
	}
	for (const struct volume *it = members.v; it < members.v + members.n; it++) {
		struct volume_restore r = {
			.volume = it->name, .source = q->source, .failover = true, .set = id
		};

		if (restore_begin(c, &r, e))
			return -1;
		untouched &= r.untouched;
		ARENA_APPEND(c->a, &set, r);
	}
	rc = plan(c, &members, &set, &why);
	for (struct volume_restore *r = set.v; r < set.v + set.n; r++) {
		r->untouched = untouched;
		if (rc)
			restore_end(c, r, str_of(why.msg));
		if (restore_put(c, r, e))
			return -1;
		if (str_eq(r->volume, v->name))
			*q = *r;
	}
	return 0;
}

static int rescue_begin(struct command_env *c, struct str name, struct volume_restore *out,
                        struct err *e)
{
	struct volume v = { 0 };
	struct volume_copy copy;
	struct copy_restore q;

	if (volume_load(c, name, &v, e) ||
	    volume_newest_copy(command_state(c), &v, (struct copy_query){ 0 }, &copy, e))
		return -1;
	if (!place_lost(c, v.node) || !volume_copy_is_restorable(&copy))
		return err_set(e, EBUSY, "volume %.*s of its project cannot be restored now",
		               STR_ARG(name));
	q = volume_copy_restore(c->a, &v, &copy);
	if (command_nest(c, q.cmd, q.fields, q.payload, NULL, e))
		return err_wrap(e, "volume %.*s", STR_ARG(name));
	return restore_load(c, name, out, e) < 0 ? -1 : 0;
}

/* The files that a move has left draw the others to their node. If no node has room for all, each
 * keeps the target that it has found alone. */
int rescue_set_begin(struct command_env *c, struct volume_restore *q, struct err *e)
{
	struct volume_restores set = { 0 }, joined = { 0 };
	struct str id = str_head(alloc_id(c), 32), keeper = STR_NONE;
	const struct strs names = q->with;
	struct err why;

	for (size_t i = 0; i < names.n; i++) {
		struct volume_restore r = { 0 };

		if (rescue_begin(c, names.v[i], &r, e))
			return -1;
		r.set = id;
		keeper = r.removed.n ? r.target : keeper;
		ARENA_APPEND(c->a, &set, r);
		ARENA_APPEND(c->a, &joined, r);
	}
	if ((keeper.n ? target_try(c, &joined, keeper, &why) : target_choose(c, &joined, &why)) ==
	    0)
		set = joined;
	for (const struct volume_restore *r = set.v; r < set.v + set.n; r++) {
		if (restore_put(c, r, e))
			return -1;
		if (str_eq(r->volume, q->volume))
			*q = *r;
	}
	return 0;
}

/* --- the switch, or the end --- */

static int others_read(struct command_env *c, const struct volume_restore *own,
                       struct volume_restores *out, struct err *e)
{
	auto_scan all =
		scan_copies(c, key_prefix(c->a, KEY_RESTORE, c->account), volume_restore_fields, e);
	struct volume_restore r;

	*out = (struct volume_restores){ 0 };
	while (SCAN_NEXT(&all, &r))
		if (str_eq(r.set, own->set) && !str_eq(r.volume, own->volume))
			ARENA_APPEND(c->a, out, r);
	return all.rc;
}

int failover_set_check_staged(struct command_env *c, const struct volume_restore *r, struct err *e)
{
	struct volume_restores others;

	if (others_read(c, r, &others, e))
		return -1;
	for (size_t i = 0; i < others.n; i++) {
		if (!restore_is_running(&others.v[i])) /* it had another target, which is lost */
			return err_set(e, EBUSY, "it stays with volume %.*s",
			               STR_ARG(others.v[i].volume));
		if (!others.v[i].staged)
			return err_set(e, ETIME, "it waits for the rest of its project");
	}
	return 0;
}

int failover_set_switch(struct command_env *c, struct volume_restore *r, struct err *e)
{
	struct volume_restores others;

	if (others_read(c, r, &others, e) || restore_switch(c, r, e))
		return -1;
	for (size_t i = 0; i < others.n; i++)
		if (restore_switch(c, &others.v[i], e))
			return -1;
	return 0;
}

int failover_set_end(struct command_env *c, const struct volume_restore *failed, struct err *e)
{
	struct volume_restores others;

	if (others_read(c, failed, &others, e))
		return -1;
	for (struct volume_restore *r = others.v; r < others.v + others.n; r++) {
		if (!restore_is_running(r))
			continue;
		r->interrupted = true;
		restore_end(c, r,
		            arena_printf(c->a, "it stays with volume %.*s: %.*s",
		                         STR_ARG(failed->volume), STR_ARG(failed->error)));
		if (restore_put(c, r, e) || standby_refresh(c, r->volume, e))
			return -1;
	}
	return 0;
}
