/* What operators and the scheduler decide about nodes: availability, labels, lost and back again, removal; and moving
 * containers away from a node. */
#include "codec/rec.h"
#include "model/node/authority.h"
#include "model/node/node_kind.h"
#include "model/node/node_removal.h"
#include "model/node/node_ssh.h"
#include "model/service/service.h"
#include "store/billing/ledger.h"
#include "store/cmd/object.h"
#include "store/node/failover.h"
#include "store/service/task_files.h"
#include "store/volume/migration.h"
#include "store/volume/drbd_volume.h"
#include "store/node/node_rescue.h"
#include "store/volume/places.h"
#include "store/volume/removed.h"
#include "store/volume/restore.h"
#include "store/network/pool.h"
#include "store/record.h"
#include "store/node/shutdown.h"
#include "store/service/volumes.h"
#include "store/account/loss.h"
#include "store/container/vacate.h"

#include <errno.h>

#define SHOWN(s)    STR_ARG(str_head(s, 64))
#define LABELS_MAX  64
#define LABEL_BYTES 255
#define START_SOON_NS 1000000000ll                    /* clocks of two nodes may differ by so much */
#define FORGET_BYTES  (256 << 10)                     /* of writes: then the rest of a node's containers and volumes is for the next command */

static int node_load(struct command_env *c, struct str id, struct node *n, struct err *e)
{
	int rc = txn_get(c->t, c->a, key_make(c->a, "d", id, STR_NONE, STR_NONE), node_fields, n, e);

	if (rc == 0)
		return err_set(e, ENOENT, "No such node: %.*s", SHOWN(id));
	return rc < 0 ? -1 : 0;
}

int node_event(struct command_env *c, const struct node *n, const char *action, struct err *e)
{
	struct pairs at = { 0 };

	pairs_set(c->a, &at, STR("name"), n->name);
	return event_put(c, &(struct event){ .type = STR("node"), .action = str_of(action), .id = n->id, .account = STR(OPERATOR_ACCOUNT),
	                 .attributes = at }, e);
}

static int node_save(struct command_env *c, const struct node *n, const char *action, struct err *e)
{
	return txn_put(c->t, key_make(c->a, "d", n->id, STR_NONE, STR_NONE), node_fields, n, e) || place_node_changed(c, n, e) ||
	       node_event(c, n, action, e) ? -1 : 0;
}

/* What constraints can name (sched/rules.h): a word, and a value without control characters. */
static int label_check(struct str key, struct str val, struct err *e)
{
	bool good = key.n > 0 && key.n <= LABEL_BYTES && val.n <= LABEL_BYTES;

	for (size_t i = 0; good && i < key.n; i++) {
		char k = key.p[i];

		good = (k >= 'a' && k <= 'z') || (k >= 'A' && k <= 'Z') || k == '_' || (i && ((k >= '0' && k <= '9') || k == '.' || k == '-'));
	}
	for (size_t i = 0; good && i < val.n; i++)
		good = (unsigned char)val.p[i] >= ' ' && val.p[i] != 127;
	if (!good)
		return err_set(e, EINVAL, "invalid label \"%.*s\": a key is a word of letters, digits, '.', '_' and '-', and both it and its value have "
		               "at most %d characters", SHOWN(key), LABEL_BYTES);
	return 0;
}

static int change_labels(struct command_env *c, struct node *n, const struct node_update *q, struct err *e)
{
	struct pairs left = { 0 };

	for (size_t i = 0; i < n->labels.n; i++)
		if (!strs_has(&q->labels_rm, n->labels.v[i].key) && !(str_is(q->availability, "active") && str_is(n->labels.v[i].key, LABEL_RETIRING)))
			pairs_set(c->a, &left, n->labels.v[i].key, n->labels.v[i].val);
	for (size_t i = 0; i < q->labels.n; i++) {
		if (label_check(q->labels.v[i].key, q->labels.v[i].val, e))
			return -1;
		pairs_set(c->a, &left, q->labels.v[i].key, q->labels.v[i].val);
	}
	if (left.n > LABELS_MAX)
		return err_set(e, EINVAL, "a node has at most %d labels", LABELS_MAX);
	n->labels = left;
	return 0;
}

COMMAND(cmd_node_update)
{
	struct node_update *q = in;
	struct node n = { 0 };

	(void)result;
	if (operators_only(c, e) || node_load(c, q->id, &n, e) || change_labels(c, &n, q, e))
		return -1;
	if (q->availability.n && !str_is(q->availability, "active") && !str_is(q->availability, "drain"))
		return err_set(e, EINVAL, "invalid availability \"%.*s\": active or drain", SHOWN(q->availability));
	if (q->availability.n)
		n.availability = q->availability;
	return node_save(c, &n, "update", e);
}

/* The log goes on only if a manager that has the keys can take it over. */
static int other_manager_check(struct command_env *c, const struct node *n, struct err *e)
{
	struct nodes all = { 0 };

	if (nodes_list(c, &all, e))
		return -1;
	for (const struct node *other = all.v; other < all.v + all.n; other++)
		if (node_is_manager(other) && !str_is(other->state, "lost") && !str_eq(other->id, n->id))
			return 0;
	return err_set(e, EBUSY, "node %.*s is the last manager that is up; promote another node first", STR_ARG(n->name));
}

COMMAND(cmd_node_kind)
{
	const struct node_kind_change *q = in;
	struct node n = { 0 };

	if (operators_only(c, e) || node_load(c, q->id, &n, e))
		return -1;
	if (n.worker != q->worker) {
		n.worker = q->worker;
		if ((n.worker && other_manager_check(c, &n, e)) || node_save(c, &n, "update", e))
			return -1;
	}
	*result = rec_encode_arena(c->a, node_fields, &n);
	return 0;
}

COMMAND(cmd_node_state)
{
	struct node_update *q = in;
	struct node n = { 0 };

	(void)result;
	if (node_load(c, q->id, &n, e))
		return -1;
	if (!str_is(q->state, "lost") && !str_is(q->state, "up"))
		return err_set(e, EINVAL, "invalid state \"%.*s\": up or lost", SHOWN(q->state));
	if (str_eq(n.state, q->state) || (!n.state.n && str_is(q->state, "up")))
		return err_set(e, EALREADY, "node %.*s is %.*s already", STR_ARG(n.name), STR_ARG(q->state));
	n.state = q->state;
	if (str_is(n.state, "lost") && restores_node_lost(c, n.id, e))
		return -1;
	if (node_save(c, &n, arena_cstr(c->a, q->state), e))
		return -1;
	if (str_is(n.state, "up") && restores_node_back(c, n.id, e))
		return -1;
	if (str_is(n.state, "lost") && q->unheard && ledger_node_unheard(c, n.id, e))
		return -1;
	return encryption_advance(c, e);
}

/* --- removal --- */

/* `found` maps account -> name. */
static int volumes_on(struct command_env *c, struct str node, struct pairs *found, struct err *e)
{
	static const struct field only[] = { FIELD(3, volume, node, "node", 0), FIELD_END };
	auto_scan s = scan_keys(c->t, STR("v/"), e);

	while (scan_keys_next(&s)) {
		struct volume one = { 0 };
		struct str account, name;

		if (rec_decode_one(c->a, s.val, only, &one, NULL) == 0 && str_eq(one.node, node) && str_cut(arena_str(c->a, s.name), '/', &account, &name))
			pairs_add(c->a, found, account, name);
	}
	return s.rc;
}

/* 0: all are gone; 1: there are more. */
static int forget_some(struct command_env *c, struct containers *all, const struct pairs *volumes, struct err *e)
{
	size_t until = txn_set(c->t).n + FORGET_BYTES;

	for (size_t i = 0; i < all->n; i++) {
		if (txn_set(c->t).n >= until)
			return 1;
		c->account = all->v[i].account;
		if (container_forget(c, &all->v[i], e))
			return -1;
	}
	for (size_t i = 0; i < volumes->n; i++) {
		if (txn_set(c->t).n >= until)
			return 1;
		if (tasks_forget_volume(c, volumes->v[i].key, volumes->v[i].val, e) || volume_discard(c, volumes->v[i].key, volumes->v[i].val, e))
			return -1;
	}
	return 0;
}

static int rescue_some(struct command_env *c, const struct node_update *q, struct str *result, struct err *e)
{
	struct containers all;
	struct node n = { 0 };
	int more;

	if (operators_only(c, e) || node_load(c, q->id, &n, e) || containers_on(c, n.id, &all, e))
		return -1;
	more = node_rescue_containers(c, &n, q, &all, e);
	*result = rec_encode_arena(c->a, removal_fields, &(struct removal){ more > 0 });
	return more < 0 ? -1 : 0;
}

/* The machine is gone for good, and with it what was only there: its containers and its volumes. It may still have a vote, though:
 * were its links cut now, two voters of which it is one could never agree that it goes. So its record moves aside, where only links
 * look for it, until the leader has taken it out of the log. */
COMMAND(cmd_node_remove)
{
	struct node_update *q = in;
	struct containers all;
	struct pairs volumes = { 0 };
	struct node n = { 0 };
	int more;

	if (q->step == REMOVAL_RESCUE)
		return rescue_some(c, q, result, e);
	if (operators_only(c, e) || node_load(c, q->id, &n, e) || drbd_volumes_forget_node(c, n.id, q->force || str_is(n.state, "lost"), e) ||
	    containers_on(c, n.id, &all, e) ||
	    volumes_on(c, q->id, &volumes, e))
		return -1;
	if (q->force && node_check_no_namesake(c, &n, e))
		return -1;
	if (str_eq(n.id, c->node))
		return err_set(e, EBUSY, "node %.*s cannot remove itself; ask another node, and leave this one on until that has answered", STR_ARG(n.name));
	if ((all.n || volumes.n) && !str_is(n.state, "lost") && !q->force)
		return err_set(e, EBUSY, "node %.*s has %zu containers and %zu volumes; drain it with --move-data first, or remove it and them with --force",
		               STR_ARG(n.name), all.n, volumes.n);
	if (!q->force && !str_is(n.state, "lost") && removed_check_node(c, &n, e))
		return -1;
	if (!q->force && !strs_has(&q->given_up, STR(GIVEN_UP_OBJECTS)) && blobs_check_removal(c, &n, e))
		return -1;
	if (!q->force && node_check_last_copies(c, &n, e))
		return -1;
	if (node_check_given_up(c, &n, q, e))
		return -1;
	more = node_rescue_containers(c, &n, q, &all, e);
	if (!more && !q->force)
		more = node_check_protected(c, &n, q, &all, e);
	if (!more)
		more = forget_some(c, &all, &volumes, e);
	if (!more)
		more = failover_forget_node(c, n.id, e);
	if (!more)
		more = removed_forget_node(c, n.id, e);
	if (!more)
		more = blobs_forget_node(c, n.id, e);
	if (!more)
		more = lost_objects_record(c, &n, e);
	*result = rec_encode_arena(c->a, removal_fields, &(struct removal){ more > 0 });
	if (more)
		return more < 0 ? -1 : 0;
	if (shutdown_forget(c, n.id, e))
		return -1;
	if (n.server && txn_put(c->t, key_make(c->a, "D", n.id, STR_NONE, STR_NONE), node_fields, &n, e))
		return -1;
	return txn_del_all(c->t, key_prefix(c->a, "w", n.id, STR_NONE), e) ||
	       txn_del_all(c->t, key_prefix(c->a, KEY_HOSTED, n.id, STR_NONE), e) ||
	       txn_del_all(c->t, key_prefix(c->a, KEY_COMMIT_PERMIT, n.id, STR_NONE), e) ||
	       txn_del_all(c->t, key_prefix(c->a, KEY_DRBD_DISCARD, n.id, STR_NONE), e) ||
	       migrations_forget_node(c, n.id, e) || network_forget_node(c, n.id, e) || pools_forget_node(c, n.id, e) ||
	       port_blocks_end_all(c, n.id, e) || place_node_removed(c, n.id, e) ||
	       txn_del(c->t, key_make(c->a, KEY_AUTHORITY_KEYS, n.id, STR_NONE, STR_NONE), e) ||
	       txn_del(c->t, key_make(c->a, KEY_SERVICE_LOAD, n.id), e) ||
	       txn_del(c->t, key_make(c->a, KEY_TASK_RELEASE, n.id, STR_NONE, STR_NONE), e) ||
	       txn_del(c->t, key_make(c->a, "U", n.id, STR_NONE, STR_NONE), e) ||
	       txn_del(c->t, key_make(c->a, "d", n.id, STR_NONE, STR_NONE), e) || node_event(c, &n, "remove", e) || encryption_advance(c, e) ? -1 : 0;
}

COMMAND(cmd_node_forget)
{
	(void)result;
	return txn_del(c->t, key_make(c->a, "D", ((struct by_id *)in)->id, STR_NONE, STR_NONE), e) || records_raise(c, e) ? -1 : 0;
}

/* --- moving --- */

/* The pending-work key of the old node stays: it says "stop what you have of it" to a node that comes back. */
int container_relocate(struct command_env *c, struct container *ct, struct err *e)
{
	struct container to = *ct;
	struct pairs at = { 0 };

	if (place_choose(c, &to, e) || place_book(c, ct, -1, e) || place_book(c, &to, 1, e) || free_slot(c, ct, e) ||
	    alloc_slot(c, to.node, ct->id, &ct->uid_slot, e) ||
	    txn_put_raw(c->t, key_make(c->a, "w", ct->node, ct->id, STR_NONE), ct->account, e))
		return -1;
	pairs_set(c->a, &at, STR("from"), ct->node);
	pairs_set(c->a, &at, STR("to"), to.node);
	to.uid_slot = ct->uid_slot;
	*ct = to;                                     /* with the image for that node */
	ct->held = false;
	ct->initial.due = ct->initial.archives.n > 0;
	if (ct->own.pool.n)
		ct->own.epoch = c->revision;
	if (ct->gen == ct->start_gen)
		ct->start_gen++;
	ct->restart_count++;
	ct->next_start.ns = 0;
	ct->error = STR_NONE;
	ct->error_code = ct->backoff_ms = 0;
	ct->status = ct->status == STATUS_CREATED ? STATUS_CREATED : STATUS_EXITED;
	return event_container(c, ct, "move", &at, e);
}

static bool shares(struct txn *t, struct str account, struct str id, struct str mode)
{
	static const struct field modes[] = {
		FIELD(4,  host_config, network_mode, "NetworkMode", 0),
		FIELD(21, host_config, ipc_mode,     "IpcMode",     0),
		FIELD(24, host_config, pid_mode,     "PidMode",     0),
		FIELD_END
	};
	static const struct field only[] = { FIELD_OBJ(7, container, host, "host", 0, modes), FIELD(20, container, want, "want", 0), FIELD_END };
	struct container ct = { 0 };
	auto_arena a = ARENA_INIT;

	return txn_get(t, &a, key_make(&a, "c", account, id, STR_NONE), only, &ct, NULL) == 1 && ct.want == WANT_RUNNING &&
		(str_eq(ct.host.network_mode, mode) || str_eq(ct.host.ipc_mode, mode) || str_eq(ct.host.pid_mode, mode));
}

/* Who shares its namespaces stays, and could never start again without it. Those are on its node. */
static int is_alone(struct command_env *c, const struct container *ct, struct err *e)
{
	struct str mode = arena_printf(c->a, "container:%.*s", STR_ARG(ct->id));
	auto_scan s = scan_keys(c->t, key_prefix(c->a, "u", ct->node, STR_NONE), e);

	while (scan_keys_next(&s))
		if (shares(c->t, ct->account, s.val, mode))
			return err_set(e, EPERM, "container %.*s cannot move: another one shares its namespaces", STR_ARG(ct->id));
	return s.rc;
}

COMMAND(cmd_container_move)
{
	struct container_move *q = in;
	struct container ct = { 0 };
	struct node n = { 0 };
	bool lost, has_files;

	(void)result;
	c->account = q->account;
	if (container_load(c, q->id, &ct, e) || node_load(c, q->node, &n, e))
		return -1;
	lost = str_is(n.state, "lost");
	if (!str_eq(ct.node, q->node) || (lost ? !q->lost : !node_is_leaving(&n)))
		return err_set(e, EALREADY, "container %.*s is where it belongs", STR_ARG(ct.id));
	has_files = !ct.task.id.n || task_moves_alone(command_state(c), &ct);
	if (failover_check_reach(c, &ct, lost ? !q->leased : has_files, e) || is_alone(c, &ct, e))
		return -1;
	if (lost && has_files && txn_has(c->t, key_make(c->a, KEY_ABSENCE, n.id)))
		return err_set(e, EPERM, "container %.*s waits for its node, which has shut down with its files", STR_ARG(ct.id));
	if (lost)
		return failover_replace(c, &ct, !q->leased, e);
	if (!has_files)
		return err_set(e, EPERM, "container %.*s is a task, which its service replaces", STR_ARG(ct.id));
	return container_vacate(c, &ct, &n, e);
}
