#include "store/node/node_rescue.h"

#include "model/node/node_removal.h"
#include "store/node/failover.h"
#include "store/volume/lasting.h"
#include "store/volume/places.h"
#include "store/volume/volume_copy.h"

#include <errno.h>

#define RESCUE_BYTES (256 << 10) /* of writes, in one command */

bool node_needs_rescue(const struct node *n)
{
	return str_is(n->state, "lost") && n->server;
}

bool container_is_rescued(struct object_tree state, const struct container *c)
{
	struct reach reach;
	struct err e;

	return c->want == WANT_RUNNING && container_is_permanent(c) &&
	       reach_read(state, c, REACH_ELSEWHERE, &reach, &e) == 0 && reach.cost == REACH_FREE;
}

static int container_rescue(struct command_env *c, const struct container *ct, struct err *e)
{
	struct command_env owner = *c;
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n;

	owner.account = ct->account;
	if (failover_reschedule(&owner, ct, e) == 0)
		return 0;
	*c->event_n = events;
	txn_undo(c->t, mark, NULL);
	return -1;
}

int node_rescue_containers(struct command_env *c, const struct node *n, const struct node_update *q,
                           struct containers *all, struct err *e)
{
	size_t until = txn_set(c->t).n + RESCUE_BYTES, left = 0;

	if (q->step == REMOVAL_UNCHECKED || !node_needs_rescue(n))
		return 0;
	for (size_t i = 0; i < all->n; i++) {
		const struct container *ct = &all->v[i];
		bool due = container_is_rescued(command_state(c), ct) &&
		           (q->step == REMOVAL_FINISH || !container_has_dependencies(ct));
		struct err why;

		if (txn_set(c->t).n >= until)
			return 1;
		if (due && container_rescue(c, ct, &why) == 0)
			continue;
		if (due && !q->force)
			return err_set(
				e, EBUSY,
				"container %.*s of account %.*s cannot start on another node, "
				"and deleting it takes --force: %s",
				STR_ARG(ct->name), STR_ARG(ct->account), why.msg);
		all->v[left++] = *ct;
	}
	all->n = left;
	return 0;
}

/* A forecast of the removal has rescheduled no container yet, so it skips those that may be. */
int node_check_protected(struct command_env *c, const struct node *n, const struct node_update *q,
                         const struct containers *left, struct err *e)
{
	for (size_t i = 0; node_needs_rescue(n) && i < left->n; i++) {
		const struct container *ct = &left->v[i];

		if (q->step == REMOVAL_UNCHECKED &&
		    (container_is_rescued(command_state(c), ct) || container_has_dependencies(ct)))
			continue;
		if (instance_check_removable(c, ct, e) == 0)
			continue;
		if (e->code != EBUSY)
			return -1;
		return err_set(e, EBUSY,
		               "instance %.*s of account %.*s has deletion protection, so deleting "
		               "it takes --force",
		               STR_ARG(ct->name), STR_ARG(ct->account));
	}
	return 0;
}

int node_check_given_up(struct command_env *c, const struct node *n, const struct node_update *q,
                        struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_VOLUME "/"), volume_fields, e);
	auto_lasting lasting = { .state = command_state(c) };
	struct volume v;

	while (q->step == REMOVAL_FINISH && n->server && SCAN_NEXT(&all, &v))
		if (str_eq(v.node, n->id) && volume_is_lasting(&lasting, &v) &&
		    !strs_has(&q->given_up, str_drop(all.key, strlen(KEY_VOLUME "/"))))
			return err_set(
				e, EBUSY,
				"volume %.*s of account %.*s is still on node %.*s; repeat the "
				"command",
				STR_ARG(v.name), STR_ARG(v.account), STR_ARG(n->name));
	return all.rc;
}

int node_check_last_copies(struct command_env *c, const struct node *n, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_VOLUME "/"), volume_fields, e);
	struct str id = n->id;
	const struct copy_query without = { .without = { &id, 1 } };
	struct volume v;

	while (SCAN_NEXT(&all, &v)) {
		struct volume_copy now, then;

		if (!v.node.n || !place_lost(c, v.node))
			continue;
		if (volume_newest_copy(command_state(c), &v, (struct copy_query){ 0 }, &now, e) ||
		    volume_newest_copy(command_state(c), &v, without, &then, e))
			return -1;
		if (volume_copy_is_restorable(&now) && then.time_ns < now.time_ns)
			return err_set(
				e, EBUSY,
				"only node %.*s has the newest copy of volume %.*s, whose own "
				"node is lost; run `triton volume restore %.*s --if-down --account "
				"%.*s` first, or give that copy up with --force",
				STR_ARG(n->name), STR_ARG(v.name), STR_ARG(v.name),
				STR_ARG(v.account));
	}
	return all.rc;
}
