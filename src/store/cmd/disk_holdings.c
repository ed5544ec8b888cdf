/* What a node reports of the accounts on its disk. */
#include "store/account/disk_holdings.h"

#include "base/version.h"
#include "model/node/room.h"
#include "store/cmd.h"
#include "store/node/groups.h"

#include <errno.h>
#include <sys/param.h>

/* A node decides only about its own containers. */
static int pause_set(struct command_env *c, struct str id, bool on, struct err *e)
{
	struct container ct = { 0 };

	if (txn_get(c->t, c->a, key_make(c->a, KEY_CONTAINER, c->account, id), container_fields,
	            &ct, e) < 0)
		return -1;
	if (!str_eq(ct.node, c->node) || !container_is_running(&ct) || ct.want != WANT_RUNNING ||
	    ct.want_paused == on)
		return 0;
	ct.want_paused = on;
	ct.commit_pause = false;
	return container_save(c, &ct, e);
}

/* The list only grows until it is emptied. An id comes again if its owner has let it go on. */
static int pauses_apply(struct command_env *c, const struct strs *was, const struct strs *is,
                        struct err *e)
{
	size_t same = 0;

	while (same < was->n && same < is->n && str_eq(was->v[same], is->v[same]))
		same++;
	for (size_t i = 0; i < was->n; i++)
		if (!strs_has(is, was->v[i]) && pause_set(c, was->v[i], false, e))
			return -1;
	for (size_t i = same; i < is->n; i++)
		if (pause_set(c, is->v[i], true, e))
			return -1;
	return 0;
}

static int holding_put(struct command_env *c, struct disk_holding it, struct err *e)
{
	struct str key = key_make(c->a, KEY_DISK_HOLDING, it.account, c->node);
	struct command_env own = *c;
	struct disk_holding was = { 0 };

	if (!txn_has(c->t, key_make(c->a, KEY_ACCOUNT, it.account)))
		return 0;
	if (!str_is(it.account, OPERATOR_ACCOUNT) && !group_knows_on(c, c->node, it.account))
		return txn_del(c->t, key, e);
	own.account = it.account;
	if (txn_get(c->t, c->a, key, disk_holding_fields, &was, e) < 0 ||
	    pauses_apply(&own, &was.paused, &it.paused, e) ||
	    disk_holdings_follow_books(c, it.account, e))
		return -1;
	it.node = c->node;
	it.bytes = MIN(MAX(it.bytes, 0), HOLDING_BYTES_MAX);
	it.other = MIN(MAX(it.other, 0), HOLDING_BYTES_MAX);
	it.unknown = was.unknown;
	if (!it.bytes && !it.other && !it.paused.n)
		return txn_del(c->t, key, e);
	return txn_put(c->t, key, disk_holding_fields, &it, e);
}

static bool is_valid(const struct disk_holding *it)
{
	for (size_t i = 0; i < it->paused.n; i++)
		if (!str_is_hex(it->paused.v[i], 64))
			return false;
	return it->paused.n <= HOLDING_PAUSED_MAX;
}

COMMAND(cmd_disk_holdings)
{
	const struct disk_holdings *all = &((const struct disk_holdings_report *)in)->all;

	if (records_require(c, RECORDS_0_9, "a report of disk use", e) ||
	    record_load(c, key_make(c->a, KEY_ROOM, c->node), node_room_fields,
	                &(struct node_room){ 0 }, e, "No such node: %.*s", STR_ARG(c->node)))
		return -1;
	for (size_t i = 0; i < all->n; i++) {
		if (i == DISK_HOLDINGS_MAX || !is_valid(&all->v[i]))
			return err_set(e, EINVAL, "invalid report of disk use");
		if (holding_put(c, all->v[i], e))
			return -1;
	}
	return 0;
}
