/* The steps of a volume with two copies, and the ways in which its home changes. */
#include "store/volume/drbd_volume.h"

#include "codec/rec.h"
#include "sched/drbd_volume.h"
#include "store/cmd.h"
#include "store/node/groups.h"
#include "store/service/task.h"
#include "store/volume/migration.h"
#include "store/volume/restore.h"

#include <errno.h>

static int load(struct command_env *c, const struct drbd_volume_step *q, struct drbd_volume *m,
                struct err *e)
{
	if (drbd_volume_load(c, c->account, q->volume, m, e) < 0)
		return -1;
	if (!m->id.n || !str_eq(m->id, q->id))
		return err_set(e, ESTALE, "volume %.*s was removed or restored meanwhile",
		               STR_ARG(str_head(q->volume, 255)));
	return 0;
}

static int swap(struct command_env *c, struct drbd_volume *m, const struct drbd_volume_step *q,
                struct err *e)
{
	if (drbd_volume_decide(m, c->node, q, e))
		return -1;
	m->standby_error = m->home_error;
	m->home_error = m->stuck = STR_NONE;
	m->apart.ns = c->now_ns;
	m->tried.ns = 0;
	return drbd_volume_save(c, m, e);
}

/* --- failover --- */

static bool standby_would_decline(const struct drbd_volume *m)
{
	return m->standby_restarted && !drbd_volume_is_offered(m);
}

static int wait_for_writer(struct command_env *c, struct str id, struct err *e)
{
	struct node n = { 0 };

	if (node_get(c, id, &n, e) < 0)
		return -1;
	return err_set(
		e, EBUSY,
		"both nodes went down, and only %.*s is sure to have the last writes; bring it "
		"back, or give those up with `triton node remove --force %.*s`",
		STR_ARG(n.name), STR_ARG(n.name));
}

bool drbd_volume_can_follow(struct command_env *c, const struct volume *v, struct str node)
{
	struct drbd_volume m;

	return drbd_volume_load(c, v->account, v->name, &m, NULL) == 1 && m.in_sync &&
	       str_eq(m.standby, node) && !standby_would_decline(&m);
}

/* The containers follow as they do a restore from a lost node, but need not wait for files. */
static struct volume_restore users_of(const struct drbd_volume *m)
{
	return (struct volume_restore){ .account = m->account,
		                        .volume = m->volume,
		                        .source = m->home,
		                        .target = m->standby,
		                        .source_lost = true,
		                        .failover = true };
}

static int change_home(struct command_env *c, struct drbd_volume *m,
                       const struct drbd_volume_step *q, struct err *e)
{
	struct pair route[] = { { STR("from"), m->home }, { STR("to"), m->standby } };
	struct volume v = { 0 };

	if (migrations_make_way(c, m->volume, e) || volume_load(c, m->volume, &v, e) ||
	    volume_check_not_held(&v, e) || swap(c, m, q, e))
		return -1;
	v.node = m->home;
	if (volume_save(c, &v, e) || snapshot_plan_cancel(c, &v, e))
		return -1;
	return event_add(c, "volume", "failover", v.name, STR_NONE, &(struct pairs){ route, 2 }, e);
}

static int fail_over(struct command_env *c, struct drbd_volume *m, const struct drbd_volume_step *q,
                     struct err *e)
{
	struct volume_restore r = users_of(m);

	if (q->verb == DRBD_VOLUME_PROMOTE && standby_would_decline(m))
		return wait_for_writer(c, m->home, e);
	if (q->verb == DRBD_VOLUME_DECLINE && place_lost(c, m->standby))
		return wait_for_writer(c, m->standby, e);
	if (node_check_open(c, m->standby, &r.target_name, e))
		return err_wrap(e, "the standby");
	if ((q->verb == DRBD_VOLUME_PROMOTE && restore_check_failover(c, &r, q->lease_over, e)) ||
	    change_home(c, m, q, e) || restore_hold_users(c, &r, e))
		return -1;
	return restore_release_users(c, &r, e);
}

/* Undoes a failover that is refused, and records the cause for the owner. EAGAIN: no news. */
static int try_fail_over(struct command_env *c, const struct drbd_volume *before,
                         const struct drbd_volume_step *q, struct drbd_volume *m, struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n;
	struct err why;

	*m = *before;
	if (fail_over(c, m, q, &why) == 0)
		return 0;
	if (why.code != ENOSPC && why.code != EBUSY && why.code != EINVAL)
		return err_set(e, why.code, "%s", why.msg);
	if (str_is(before->stuck, why.msg))
		return err_set(e, EAGAIN, "%s", why.msg);
	*m = *before;
	m->stuck = arena_str(c->a, str_of(why.msg));
	*c->event_n = events;
	return txn_undo(c->t, mark, e) ? -1 : drbd_volume_save(c, m, e);
}

COMMAND(cmd_drbd_volume_promote)
{
	struct drbd_volume_step *q = in;
	struct drbd_volume m;

	q->verb = DRBD_VOLUME_PROMOTE;
	if (load(c, q, &m, e) || q->generation != m.generation || !m.in_sync ||
	    !place_lost(c, m.home))
		return err_set(e, EALREADY, "volume %.*s stays where it is",
		               STR_ARG(str_head(q->volume, 255)));
	return try_fail_over(c, &m, q, &(struct drbd_volume){ 0 }, e);
}

/* --- what the two nodes say --- */

static int report(struct command_env *c, struct drbd_volume *m, const struct drbd_volume_step *q,
                  struct err *e)
{
	struct str error = str_head(q->error, ERR_MSG_MAX);

	if (str_eq(c->node, m->standby))
		m->standby_error = error;
	if (str_eq(c->node, m->standby) && q->generation == m->generation)
		m->standby_restarted = q->restarted;
	if (str_eq(c->node, m->home) && q->generation == m->generation) {
		m->home_error = error;
		m->percent = q->percent;
		m->apart.ns = !q->apart ? 0 : m->apart.ns ?: c->now_ns;
	}
	return drbd_volume_save(c, m, e);
}

static int step(struct command_env *c, struct drbd_volume *m, const struct drbd_volume_step *q,
                struct err *e)
{
	struct drbd_volume before = *m;

	if (!str_eq(c->node, m->home) && !str_eq(c->node, m->standby))
		return err_set(e, ESTALE, "this node has no copy of volume %.*s",
		               STR_ARG(m->volume));
	if (q->verb == DRBD_VOLUME_REPORT)
		return report(c, m, q, e);
	if (q->verb == DRBD_VOLUME_YIELD || q->verb == DRBD_VOLUME_DECLINE)
		return try_fail_over(c, &before, q, m, e);
	if (q->verb == DRBD_VOLUME_PROMOTE)
		return err_set(e, EINVAL, "a node cannot promote a standby");
	if (drbd_volume_decide(m, c->node, q, e))
		return -1;
	m->apart.ns = m->in_sync ? 0 : c->now_ns;
	m->stuck = STR_NONE;
	return drbd_volume_save(c, m, e);
}

COMMAND(cmd_drbd_volume_step)
{
	struct drbd_volume m;

	if (load(c, in, &m, e) || step(c, &m, in, e))
		return -1;
	*result = rec_encode_arena(c->a, drbd_volume_public_fields, &m);
	return 0;
}

COMMAND(cmd_drbd_volume_discarded)
{
	const struct by_id *q = in;

	return txn_del(c->t, key_make(c->a, KEY_DRBD_DISCARD, c->node, q->id), e);
}

/* --- drains and new standbys --- */

COMMAND(cmd_drbd_volume_tend)
{
	const struct drbd_volume_step *q = in;
	struct migration_begin move = { .volume = q->volume, .automatic = true };
	struct node home = { 0 };
	struct drbd_volume m;
	struct err why;

	if (load(c, q, &m, e) || node_get(c, m.home, &home, e) < 0)
		return err_set(e, EALREADY, "the volume is gone");
	switch (drbd_volume_chore(&m, &home, c->now_ns)) {
	case CHORE_NONE:
		return err_set(e, EALREADY, "volume %.*s needs nothing", STR_ARG(m.volume));
	case CHORE_LEAVE:
		m.stuck = command_nest(c, CMD_MIGRATION_BEGIN, migration_begin_fields, &move, NULL,
		                       &why)
		                  ? str_of(why.msg)
		                  : STR_NONE;
		break;
	case CHORE_NEW_STANDBY:
		if (drbd_volume_replace_standby(c, &m, e) && e->code != ENOSPC)
			return -1;
		break;
	}
	m.tried.ns = c->now_ns;
	return drbd_volume_save(c, &m, e);
}

/* The old copy is given up only while the home has a good one. */
COMMAND(cmd_drbd_volume_regroup)
{
	const struct by_name *q = in;
	struct drbd_volume m;
	int found = drbd_volume_load(c, c->account, q->name, &m, e);

	if (found <= 0)
		return found;
	if (!m.standby.n || group_suits_on(c, m.standby, m.account) || place_lost(c, m.home) ||
	    m.home_error.n || drbd_volume_is_offered(&m))
		return err_set(e, EALREADY, "volume %.*s keeps its second copy", STR_ARG(m.volume));
	return drbd_volume_replace_standby(c, &m, e) ?: drbd_volume_save(c, &m, e);
}

int drbd_volume_refill(struct command_env *c, const struct volume *v, struct err *e)
{
	struct drbd_volume m;
	int found = drbd_volume_load(c, v->account, v->name, &m, e);

	if (found <= 0)
		return found;
	m.generation++;
	m.formatted = m.in_sync = false;
	m.apart.ns = c->now_ns;
	return drbd_volume_save(c, &m, e);
}

/* The data is worth more than its containers, which go with the node if they cannot follow. */
static int rescue(struct command_env *c, struct drbd_volume *m, struct err *e)
{
	struct drbd_volume_step q = drbd_volume_step_of(m, DRBD_VOLUME_PROMOTE);
	struct command_env owner = *c;
	struct drbd_volume before = *m;

	owner.account = m->account;
	q.lease_over = true;
	before.standby_restarted = false; /* there is no better copy to wait for */
	if (try_fail_over(&owner, &before, &q, m, e) && e->code != EAGAIN)
		return -1;
	if (m->generation > before.generation)
		return 0;
	*m = before;
	return change_home(&owner, m, &q, e);
}

int drbd_volumes_forget_node(struct command_env *c, struct str node, bool hand_over, struct err *e)
{
	struct drbd_volumes all;

	if (drbd_volumes_load(c, &all, e))
		return -1;
	for (struct drbd_volume *m = all.v; m < all.v + all.n; m++) {
		if (hand_over && str_eq(m->home, node) && m->in_sync && rescue(c, m, e))
			return err_wrap(e, "volume %.*s", STR_ARG(m->volume));
		if (str_eq(m->standby, node) &&
		    (drbd_volume_set_standby(c, m, STR_NONE, e) || drbd_volume_save(c, m, e)))
			return -1;
	}
	return 0;
}

/* --- moves --- */

struct str drbd_volumes_move_target(struct command_env *c, const struct migration *move)
{
	struct drbd_volume m;

	for (size_t i = 0; i < move->volumes.n; i++)
		if (drbd_volume_load(c, move->account, move->volumes.v[i].key, &m, NULL) == 1)
			return m.standby;
	return STR_NONE;
}

/* A third node must become the standby first. That leaves one copy for a while, so it has to be
 * named by a person. */
int drbd_volumes_move_check(struct command_env *c, const struct migration *move, struct err *e)
{
	for (size_t i = 0; i < move->volumes.n; i++) {
		struct drbd_volume m;
		int found = drbd_volume_load(c, move->account, move->volumes.v[i].key, &m, e);

		if (found < 0)
			return -1;
		if (!found || str_eq(m.standby, move->target))
			continue;
		if (!move->fixed_target || move->if_idle)
			return err_set(
				e, ENOSPC,
				"volume %.*s has no copy on node %.*s; name a node to get one "
				"there",
				STR_ARG(m.volume), STR_ARG(move->target_name));
		if (drbd_volume_check_standby(c, &m, move->target, e))
			return -1;
	}
	return 0;
}

int drbd_volumes_move_prepare(struct command_env *c, const struct migration *move, struct err *e)
{
	for (size_t i = 0; i < move->volumes.n; i++) {
		struct drbd_volume m;
		int found = drbd_volume_load(c, move->account, move->volumes.v[i].key, &m, e);

		if (found < 0 || (found && !str_eq(m.standby, move->target) &&
		                  (drbd_volume_set_standby(c, &m, move->target, e) ||
		                   drbd_volume_save(c, &m, e))))
			return -1;
	}
	return 0;
}

int drbd_volume_move_switch(struct command_env *c, const struct volume *v, struct str target,
                            struct err *e)
{
	struct volume placed = *v;
	struct drbd_volume_step q;
	struct drbd_volume m;
	int found = drbd_volume_load(c, v->account, v->name, &m, e);

	placed.node = target;
	if (found <= 0)
		return found || v->node.n ? found : drbd_volume_create(c, &placed, e);
	if (!drbd_volume_can_follow(c, v, target))
		return err_set(e, EAGAIN, "the second copy of volume %.*s is not in sync",
		               STR_ARG(v->name));
	q = drbd_volume_step_of(&m, DRBD_VOLUME_PROMOTE);
	return swap(c, &m, &q, e);
}
