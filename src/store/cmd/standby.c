/* Which node is a volume's standby, and what that has reported. See store/volume/restore.h. */
#include "store/volume/restore.h"

#include "base/backoff.h"
#include "model/node/failover.h"
#include "store/node/groups.h"
#include "store/node/worker.h"
#include "store/volume/migration.h"

#include <errno.h>

#define CANDIDATES_MAX 16 /* nodes that are tried with the volume's containers */
#define RETRY_FIRST_NS NS_PER_SECOND
#define CLEANUP_NS     NS_PER_MINUTE /* by then a node has deleted what it failed to unpack */

static struct str key_of(struct command_env *c, struct str volume)
{
	return key_make(c->a, KEY_STANDBY, c->account, volume);
}

int standby_load(struct command_env *c, struct str volume, struct volume_standby *s, struct err *e)
{
	*s = (struct volume_standby){ .account = c->account, .volume = volume };
	return txn_get(c->t, c->a, key_of(c, volume), volume_standby_fields, s, e);
}

static int save(struct command_env *c, const struct volume_standby *s, struct err *e)
{
	return txn_put(c->t, key_of(c, s->volume), volume_standby_fields, s, e);
}

/* The former node deletes its copy, because no record names that directory any more. */
static void assign(struct command_env *c, struct volume_standby *s, struct str node)
{
	*s = (struct volume_standby){ .account = s->account,
		                      .volume = s->volume,
		                      .home = s->home,
		                      .node = node,
		                      .id = node.n ? str_head(alloc_id(c), 32) : STR_NONE,
		                      .wanted = 1,
		                      .full = s->full,
		                      .full_since = s->full_since };
}

static int check_node(struct command_env *c, const struct volume_standby *s, struct migration *m,
                      struct str node, struct err *e)
{
	m->target = node;
	if (str_eq(node, s->home) || strs_has(&s->full, node))
		return err_set(e, ENOSPC, "no other node has room on its disk");
	return group_check_target(c, m, e);
}

/* One that could run the containers, at random, so that standbys spread. Leaves it in m->target. */
static int choose_node(struct command_env *c, const struct volume_standby *s, struct migration *m,
                       struct err *e)
{
	size_t first = (uint32_t)c->random(c->random_ctx), tried = 0;
	struct nodes all = { 0 };

	if (nodes_list(c, &all, e))
		return -1;
	group_lacks_node(c, STR(""), e);
	for (size_t i = 0; i < all.n && tried < CANDIDATES_MAX; i++) {
		const struct node *n = &all.v[(first + i) % all.n];

		if (str_eq(n->id, s->home) || str_is(n->state, "lost") || node_is_leaving(n) ||
		    !group_takes_on(c, n->id, c->account))
			continue;
		if (check_node(c, s, m, n->id, e) == 0)
			return 0;
		tried++;
	}
	return -1;
}

/* A node that is down for a reboot is worth waiting for: another would have to unpack it all. One
 * that has died is not, since the volume has no standby meanwhile. */
static bool is_expected_back(struct command_env *c, struct volume_standby *s, const struct node *n)
{
	if (!n->shutdown || str_is(n->availability, "drain"))
		s->absent.ns = 0;
	else if (!s->absent.ns)
		s->absent.ns = c->now_ns;
	return s->absent.ns && c->now_ns - s->absent.ns < STANDBY_PATIENCE_NS;
}

/* Leaves the best node for the standby in m->target: the one that another volume of its containers
 * would draw them to, else the present one, else any. */
static int find_node(struct command_env *c, const struct volume_standby *s, struct migration *m,
                     struct err *e)
{
	struct str partner;

	if (restore_foresee(c, s, m, &partner, e))
		return -1;
	if (partner.n && check_node(c, s, m, partner, e) == 0)
		return 0;
	if (s->node.n && check_node(c, s, m, s->node, e) == 0)
		return 0;
	return choose_node(c, s, m, e);
}

/* A node that cannot take the containers just now stays the standby until a better one is found. */
static int place(struct command_env *c, struct volume_standby *s, struct err *e)
{
	struct node n = { 0 };
	struct migration m;
	struct err why;

	if (node_get(c, s->node, &n, e) < 0)
		return -1;
	s->problem = STR_NONE;
	if (s->node.n && (!n.id.n || str_eq(n.id, s->home) || !group_suits_on(c, n.id, c->account)))
		assign(c, s, STR_NONE);
	if (s->node.n && is_expected_back(c, s, &n))
		return 0;
	if (c->now_ns - s->full_since.ns >= STANDBY_PATIENCE_NS)
		s->full.n = 0;
	if (find_node(c, s, &m, &why))
		s->problem = arena_str(c->a, str_of(why.msg));
	else if (!str_eq(m.target, s->node))
		assign(c, s, m.target);
	return 0;
}

/* While the home is lost or a restore runs, the standby must stay where a restore expects it. */
static int review(struct command_env *c, struct str volume, bool update, struct err *e)
{
	struct volume_restore restore = { 0 };
	struct volume_standby s;
	struct volume v = { 0 };

	if (volume_load(c, volume, &v, e) || restore_load(c, volume, &restore, e) < 0 ||
	    standby_load(c, volume, &s, e) < 0)
		return -1;
	if (!volume_fails_over(&v.options) || !v.node.n)
		return txn_del(c->t, key_of(c, volume), e);
	if (update)
		s.wanted++;
	if (!place_lost(c, v.node) && !restore_is_running(&restore)) {
		s.home = v.node;
		if (place(c, &s, e))
			return -1;
	}
	return save(c, &s, e);
}

int standby_refresh(struct command_env *c, struct str volume, struct err *e)
{
	return review(c, volume, true, e);
}

/* The room that a failed attempt itself gives back is no reason for another. */
int standbys_node_has_room(struct command_env *c, struct str node, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_STANDBY "/"), volume_standby_fields, e);
	struct volume_standby s;

	while (SCAN_NEXT(&all, &s)) {
		struct strs still_full = { 0 };

		if (!strs_has(&s.full, node) || c->now_ns - s.full_since.ns < CLEANUP_NS)
			continue;
		for (size_t i = 0; i < s.full.n; i++)
			if (!str_eq(s.full.v[i], node))
				strs_add(c->a, &still_full, s.full.v[i]);
		s.full = still_full;
		if (txn_put(c->t, key_make(c->a, KEY_STANDBY, s.account, s.volume),
		            volume_standby_fields, &s, e))
			return -1;
	}
	return all.rc;
}

COMMAND(cmd_standby_review)
{
	return review(c, ((const struct by_name *)in)->name, false, e);
}

COMMAND(cmd_standby_report)
{
	const struct volume_standby *q = in;
	struct volume_standby s;

	if (standby_load(c, q->volume, &s, e) < 0)
		return -1;
	if (!s.node.n || !str_eq(s.id, q->id) || !sender_acts_for(c, s.node))
		return err_set(e, ESTALE, "the node is no longer the volume's standby");
	/* A patch can need more room than the whole, so only the whole shows that a node is full.
	 */
	if (strs_has(&q->full, s.node) && !s.snapshot.n) {
		strs_add(c->a, &s.full, s.node);
		s.full_since.ns = c->now_ns;
		assign(c, &s, STR_NONE);
		if (save(c, &s, e))
			return -1;
		return review(c, q->volume, false, e);
	}
	if (q->error.n) {
		s.snapshot = STR_NONE;
		s.error = str_head(q->error, ERR_MSG_MAX);
		s.retry.ns = c->now_ns + backoff(RETRY_FIRST_NS, s.failures++, STANDBY_PATIENCE_NS);
	} else if (!q->fetching.n) {
		s.snapshot = q->snapshot;
		s.done = q->wanted;
		s.error = STR_NONE;
		s.failures = s.retry.ns = 0;
	}
	s.fetching = q->fetching;
	return save(c, &s, e);
}
