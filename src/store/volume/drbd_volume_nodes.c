/* Which nodes and which slot a volume with two copies gets. See drbd_volume.h. */
#include "store/volume/drbd_volume.h"

#include "store/volume/migration.h"
#include "store/volume/removed.h"

#include <errno.h>
#include <sys/param.h>

#define NODES_MIN  3 /* two alone lose their quorum with either */
#define COPIES_FEW 4 /* an account gets these on a node as long as it has any left */

int drbd_volume_load(struct command_env *c, struct str account, struct str volume,
                     struct drbd_volume *m, struct err *e)
{
	*m = (struct drbd_volume){ 0 };
	return txn_get(c->t, c->a, drbd_volume_key(c->a, account, volume), drbd_volume_fields, m,
	               e);
}

int drbd_volume_save(struct command_env *c, const struct drbd_volume *m, struct err *e)
{
	return txn_put(c->t, drbd_volume_key(c->a, m->account, m->volume), drbd_volume_fields, m,
	               e);
}

int drbd_volumes_load(struct command_env *c, struct drbd_volumes *all, struct err *e)
{
	return record_list(c, STR(KEY_DRBD_VOLUME "/"), drbd_volume_fields, sizeof *all->v, all, e);
}

static struct node node_of(struct command_env *c, struct str id)
{
	struct node n = { 0 };

	node_get(c, id, &n, NULL);
	return n;
}

bool node_has_drbd(struct command_env *c, struct str node)
{
	return str_is(node_of(c, node).drbd, DRBD_READY);
}

static int check_drbd(const struct node *n, struct err *e)
{
	if (str_is(n->drbd, DRBD_READY))
		return 0;
	return err_set(e, ENOSPC, "node %.*s cannot hold a copy: %.*s", STR_ARG(n->name),
	               STR_ARG(n->drbd.n ? n->drbd : STR("it has not said whether it has DRBD")));
}

int drbd_volume_check_new(struct command_env *c, const struct volume *v, struct err *e)
{
	size_t ready = 0, large = 0;
	struct strs own;
	struct nodes all = { 0 };

	if (!volume_has_two_copies(&v->options))
		return 0;
	if (nodes_list(c, &all, e) ||
	    txn_keys(c->t, c->a, key_prefix(c->a, KEY_DRBD_VOLUME, v->account),
	             DRBD_VOLUMES_OF_ACCOUNT, &own, e))
		return -1;
	if (all.n < NODES_MIN)
		return err_set(
			e, EINVAL,
			"copies=2 needs %d nodes, so that a quorum survives the loss of one; "
			"this data center has %zu",
			NODES_MIN, all.n);
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		if (check_drbd(n, e) == 0) {
			ready++;
			large += n->disk > v->size;
		}
	if (ready < 2) {
		e->code = EINVAL;
		return err_wrap(e, "copies=2 needs the module drbd and drbd-utils on two nodes");
	}
	if (large < 2)
		return err_set(e, EINVAL, "no two nodes with DRBD have a disk of %lld MiB",
		               (long long)(v->size >> 20));
	if (own.n == DRBD_VOLUMES_OF_ACCOUNT && !c->operator_)
		return err_set(e, EPERM, "account %.*s has %d volumes with two copies; remove one",
		               STR_ARG(v->account), DRBD_VOLUMES_OF_ACCOUNT);
	return 0;
}

/* --- the standby --- */

static bool has_copy(const struct drbd_volume *m, struct str node)
{
	return str_eq(m->home, node) || str_eq(m->standby, node);
}

static struct str discard_key(struct command_env *c, const struct drbd_volume *m, struct str node)
{
	return key_make(c->a, KEY_DRBD_DISCARD, node, m->id);
}

static int discard(struct command_env *c, const struct drbd_volume *m, struct str node,
                   struct err *e)
{
	return node_of(c, node).id.n ? txn_put_raw(c->t, discard_key(c, m, node), STR(""), e) : 0;
}

/* `left`: bytes of its disk that no copy would take. */
static int check_node(struct command_env *c, const struct drbd_volumes *all,
                      const struct drbd_volume *m, const struct node *n, int64_t *left,
                      struct err *e)
{
	if (node_check_open(c, n->id, &(struct str){ 0 }, e) || check_drbd(n, e))
		return -1;
	*left = n->disk - m->size;
	for (const struct drbd_volume *o = all->v; o < all->v + all->n; o++) {
		if (!has_copy(o, n->id) || str_eq(o->id, m->id))
			continue;
		*left -= o->size;
		if (o->slot == m->slot)
			return err_set(e, ENOSPC, "node %.*s uses port %lld for another volume",
			               STR_ARG(n->name), DRBD_PORT_FIRST + (long long)m->slot);
	}
	if (*left <= 0)
		return err_set(e, ENOSPC, "node %.*s has no room for a copy of %lld MiB",
		               STR_ARG(n->name), (long long)(m->size >> 20));
	if (txn_has(c->t, discard_key(c, m, n->id)))
		return err_set(e, ENOSPC, "node %.*s is still deleting its earlier copy",
		               STR_ARG(n->name));
	return 0;
}

/* Once three quarters are taken, each account that takes all it can leaves most of the rest. This
 * binds only new volumes, so that no other loses its second copy by it. */
static int share_check(struct command_env *c, const struct drbd_volumes *all,
                       const struct drbd_volume *m, const struct node *n, struct err *e)
{
	int own = 1, left = DRBD_VOLUME_SLOTS - 1, share;

	for (const struct drbd_volume *o = all->v; o < all->v + all->n; o++) {
		left -= has_copy(o, n->id);
		own += has_copy(o, n->id) && str_eq(o->account, m->account);
	}
	share = MAX(COPIES_FEW, left / 8);
	if (left >= DRBD_VOLUME_SLOTS / 4 || own <= share || c->operator_)
		return 0;
	return err_set(e, ENOSPC,
	               "most of the %d copies that node %.*s can hold are taken, so account %.*s "
	               "can have only %d there now; remove one, or use another node",
	               DRBD_VOLUME_SLOTS, STR_ARG(n->name), STR_ARG(m->account), share);
}

int drbd_volume_check_standby(struct command_env *c, const struct drbd_volume *m, struct str node,
                              struct err *e)
{
	struct node n = node_of(c, node);
	struct drbd_volumes all;

	return drbd_volumes_load(c, &all, e) ? -1 : check_node(c, &all, m, &n, &(int64_t){ 0 }, e);
}

int drbd_volume_set_standby(struct command_env *c, struct drbd_volume *m, struct str node,
                            struct err *e)
{
	if (m->standby.n && discard(c, m, m->standby, e))
		return -1;
	m->standby = node;
	m->generation++;
	m->in_sync = false;
	m->apart.ns = c->now_ns;
	m->standby_error = STR_NONE;
	return 0;
}

/* A container fails over only if all its volumes have the same standby. */
static bool stands_by_for_sibling(const struct drbd_volumes *all, const struct drbd_volume *m,
                                  struct str node)
{
	for (const struct drbd_volume *o = all->v; o < all->v + all->n; o++)
		if (str_eq(o->account, m->account) && str_eq(o->home, m->home) &&
		    str_eq(o->standby, node))
			return true;
	return false;
}

static int standby_choose(struct command_env *c, struct drbd_volume *m, bool is_new, struct err *e)
{
	struct str best = STR_NONE;
	int64_t most = 0, left;
	struct drbd_volumes all;
	struct nodes nodes = { 0 };

	if (drbd_volumes_load(c, &all, e) || nodes_list(c, &nodes, e))
		return -1;
	err_set(e, ENOSPC, "there is no other node");
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++) {
		if (has_copy(m, n->id) || check_node(c, &all, m, n, &left, e) ||
		    (is_new && share_check(c, &all, m, n, e)))
			continue;
		if (stands_by_for_sibling(&all, m, n->id))
			left = INT64_MAX;
		if (left > most) {
			best = n->id;
			most = left;
		}
	}
	return best.n ? drbd_volume_set_standby(c, m, best, e) : -1;
}

int drbd_volume_replace_standby(struct command_env *c, struct drbd_volume *m, struct err *e)
{
	return standby_choose(c, m, false, e);
}

/* --- ports --- */

int drbd_port_check(struct command_env *c, struct str proto, int64_t port, struct err *e)
{
	struct drbd_volumes all;

	if (!str_is(proto, "tcp") || port < DRBD_PORT_FIRST || port > DRBD_PORT_LAST)
		return 0;
	if (drbd_volumes_load(c, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (DRBD_PORT_FIRST + all.v[i].slot == port)
			return err_set(
				e, EBUSY,
				"port %lld is used by a volume with two copies; choose another",
				(long long)port);
	return 0;
}

/* The one that is used least, so that most nodes can be the standby. */
static int choose_slot(struct command_env *c, const struct drbd_volumes *all, struct drbd_volume *m,
                       struct err *e)
{
	size_t users[DRBD_VOLUME_SLOTS] = { 0 }, least = all->n + 1;
	struct strs published;

	for (const struct drbd_volume *o = all->v; o < all->v + all->n; o++)
		users[o->slot % DRBD_VOLUME_SLOTS] += has_copy(o, m->home) ? all->n + 1 : 1;
	for (int slot = 0; slot < DRBD_VOLUME_SLOTS && least; slot++) {
		if (txn_keys(c->t, c->a,
		             arena_printf(c->a, KEY_PORT "/tcp/%d/", DRBD_PORT_FIRST + slot), 1,
		             &published, e))
			return -1;
		if (!published.n && users[slot] < least) {
			m->slot = slot;
			least = users[slot];
		}
	}
	return least <= all->n ? 0
	                       : err_set(e, ENOSPC, "its node has no free port from %d to %d",
	                                 DRBD_PORT_FIRST, DRBD_PORT_LAST);
}

/* --- beginning and end --- */

/* ENOSPC may leave `m` with a home and no standby. */
static int place(struct command_env *c, const struct volume *v, bool is_new, struct drbd_volume *m,
                 struct err *e)
{
	struct drbd_volume fresh = {
		.account = v->account,
		.volume = v->name,
		.id = str_head(alloc_id(c), 32),
		.secret = str_head(alloc_id(c), 32),
		.size = v->size >> 20 << 20,
		.home = v->node,
		.generation = 1,
		.apart.ns = c->now_ns,
	};
	struct node home = node_of(c, v->node);
	struct drbd_volumes all;

	if (drbd_volumes_load(c, &all, e) || choose_slot(c, &all, &fresh, e) ||
	    check_node(c, &all, &fresh, &home, &(int64_t){ 0 }, e) ||
	    (is_new && share_check(c, &all, &fresh, &home, e)))
		return -1;
	*m = fresh;
	return standby_choose(c, m, is_new, e);
}

int drbd_volume_create(struct command_env *c, const struct volume *v, struct err *e)
{
	struct drbd_volume m = { 0 };

	if (!volume_has_two_copies(&v->options) || !v->node.n)
		return 0;
	if (drbd_volume_check_new(c, v, e) || place(c, v, true, &m, e))
		return err_wrap(e, "volume %.*s cannot have two copies", STR_ARG(v->name));
	return drbd_volume_save(c, &m, e);
}

int drbd_volume_drop(struct command_env *c, const struct volume *v, struct err *e)
{
	struct drbd_volume m;
	int found = drbd_volume_load(c, v->account, v->name, &m, e);

	if (found <= 0)
		return found;
	if (!place_lost(c, m.home) && (discard(c, &m, m.home, e) || discard(c, &m, m.standby, e)))
		return -1;
	return txn_del(c->t, drbd_volume_key(c->a, v->account, v->name), e);
}

int drbd_volume_rehome(struct command_env *c, const struct volume *v, struct err *e)
{
	struct drbd_volume m = { 0 };

	if (!volume_has_two_copies(&v->options))
		return 0;
	if (drbd_volume_drop(c, v, e) || (place(c, v, false, &m, e) && e->code != ENOSPC))
		return -1;
	return m.id.n ? drbd_volume_save(c, &m, e) : 0;
}

/* Without room for a second image, the restore goes on and overwrites the first. */
int drbd_volume_renew(struct command_env *c, const struct volume *v, struct err *e)
{
	struct drbd_volume old, m = { 0 };
	struct removed_volume kept;
	int found = drbd_volume_load(c, v->account, v->name, &old, e);

	if (found == 0) /* an undelete may have given it its first home */
		return drbd_volume_rehome(c, v, e);
	if (found > 0)
		found = removed_find_copy(c, v->account, old.id, &kept, e);
	if (found < 0 || (found && place(c, v, false, &m, e) && e->code != ENOSPC))
		return -1;
	if (m.id.n)
		return drbd_volume_drop(c, v, e) ?: drbd_volume_save(c, &m, e);
	if (found && txn_del(c->t, removed_volume_key(c->a, &kept), e))
		return -1;
	return drbd_volume_refill(c, v, e);
}

/* To DRBD this is a home that restarts while it is alone, and then gets a new standby. */
int drbd_volume_adopt(struct command_env *c, const struct volume *v, struct str id, struct err *e)
{
	struct drbd_volume m = { 0 };

	if (drbd_volume_drop(c, v, e) || (place(c, v, false, &m, e) && !m.id.n))
		return -1;
	m.id = id;
	m.formatted = true;
	return drbd_volume_save(c, &m, e);
}

struct str drbd_volume_restore_target(struct command_env *c, struct str volume)
{
	struct volume v = { 0 };
	struct nodes all = { 0 };

	if (volume_load(c, volume, &v, NULL) || !volume_has_two_copies(&v.options) ||
	    nodes_list(c, &all, NULL))
		return STR_NONE;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		if (!check_drbd(n, NULL) && !node_check_open(c, n->id, &(struct str){ 0 }, NULL))
			return n->id;
	return STR_NONE;
}
