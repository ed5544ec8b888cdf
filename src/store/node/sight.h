/* Which records a worker gets once there are groups (model/node/group.h): those of its group's
 * accounts, and what every node needs. The column `sight` of key_kinds has the rule for each kind.
 * The manager that feeds the worker applies it to log entries and snapshots (replica/feed.c).
 *
 * The rules read the manager's present state, also for older entries. That is sound as long as the
 * group has had the same accounts, so each change of those begins a new version of the sight, which
 * the worker must start with a snapshot. */
#ifndef STORE_SIGHT_H
#define STORE_SIGHT_H

#include "base/map.h"
#include "store/txn.h"

struct sight {
	int64_t version; /* a revision; 0: the node gets everything */
	bool has_news;   /* sight_filter() has passed something that should not wait */

	/* private */
	struct txn t;
	struct arena a;
	struct str node, group;
	uint64_t server;
	struct map accounts, networks;
};

/* It reads the committed state, beside any write transaction. ENOENT for an unknown node. */
int sight_open(struct sight *s, struct db *db, struct str node, struct err *e);
void sight_close(struct sight *s);
#define auto_sight __attribute__((cleanup(sight_close))) struct sight

/* The version of which this state is a part, or 0 if it is whole. */
int64_t sight_version_held(struct db *db);
/* The keys of its networks. Each account has one, so they show whether a sight has lost any. */
struct strs sight_networks_held(struct db *db, struct arena *a);
bool sight_holds_all(struct db *db, const struct strs *keys);

/* Returns the record as the node may have it, or STR_NONE. The result may live in `a`. */
struct str sight_record(struct sight *s, struct arena *a, struct str key, struct str val);
/* Appends the node's part of a write set to `out`. */
void sight_filter(struct sight *s, struct str set, struct buf *out);

#endif
