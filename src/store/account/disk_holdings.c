#include "store/account/disk_holdings.h"

#include "base/version.h"
#include "model/node/room.h"
#include "store/books.h"
#include "store/cmd.h"
#include "store/state_walk.h"

#include <sys/param.h>

static bool is_lost(struct object_tree state, struct str node)
{
	struct node_room room = { 0 };

	state_get(state, key_make(state.a, KEY_ROOM, node), node_room_fields, &room,
	          &(struct err){ 0 });
	return room.lost;
}

struct disk_held disk_held_read(struct object_tree state, struct str account, struct str except)
{
	auto_state_walk all = { state, .prefix = key_prefix(state.a, KEY_DISK_HOLDING, account) };
	struct disk_held sum = { 0 };
	struct disk_holding it;

	while (STATE_NEXT(&all, disk_holding_fields, &it, &(struct err){ 0 }) > 0) {
		if (str_is(it.node, HOLDING_OF_BOOKS)) {
			sum.in_books = it.bytes;
		} else if (!str_eq(it.node, except) && !is_lost(state, it.node)) {
			sum.on_nodes += it.bytes;
			sum.stopped += it.is_stopped;
		}
	}
	return sum;
}

/* Books that are still being counted are whole a few commands later. */
int disk_holdings_follow_books(struct command_env *c, struct str account, struct err *e)
{
	struct disk_holding it = { account, .node = STR(HOLDING_OF_BOOKS) };
	struct account owner = { 0 };
	struct limits books;
	struct str key;

	if (account_get(c, account, &owner, e) < 0)
		return -1;
	if (!owner.limits.disk || books_read(c->t, account, &books, &(struct err){ 0 }))
		return 0;
	key = key_make(c->a, KEY_DISK_HOLDING, it.account, it.node);
	if (txn_get(c->t, c->a, key, disk_holding_fields, &it, e) < 0)
		return -1;
	books.disk = MIN(books.disk, HOLDING_BYTES_MAX);
	if (it.bytes == books.disk || !records_known(c, RECORDS_0_9))
		return 0;
	it.bytes = books.disk;
	return txn_put(c->t, key, disk_holding_fields, &it, e);
}

int disk_holdings_forget_node(struct command_env *c, struct str node, struct err *e)
{
	auto_scan all = scan_copies(c, STR(KEY_DISK_HOLDING "/"), disk_holding_fields, e);
	struct disk_holding it;

	while (SCAN_NEXT(&all, &it))
		if (str_eq(it.node, node) && txn_del(c->t, all.key, e))
			return -1;
	return all.rc;
}
