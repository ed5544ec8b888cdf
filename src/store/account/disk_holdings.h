/* The records of what accounts store (model/node/disk_holding.h). */
#ifndef STORE_DISK_HOLDINGS_H
#define STORE_DISK_HOLDINGS_H

#include "model/node/disk_holding.h"
#include "object/tree.h"
#include "store/commands.h"

struct disk_held {
	int64_t on_nodes; /* without lost ones, whose volumes may have gone on elsewhere */
	int64_t in_books;
	size_t stopped; /* the number of nodes on which it cannot grow */
};

/* What cannot be read counts as nothing. `except` is a node's id, or empty. */
struct disk_held disk_held_read(struct object_tree state, struct str account, struct str except);

/* After any command of an account. If it has a disk limit, tells the nodes what its books say. */
int disk_holdings_follow_books(struct command_env *c, struct str account, struct err *e);

int disk_holdings_forget_node(struct command_env *c, struct str node, struct err *e);

#endif
