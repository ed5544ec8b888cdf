/* One account on this node's disk. Between disk_holders.c and disk_holder.c only. */
#ifndef NODE_VOLUME_DISK_HOLDER_H
#define NODE_VOLUME_DISK_HOLDER_H

#include "model/node/disk_holding.h"
#include "node/volume/disk_trees.h"
#include "sched/disk_shares.h"

#define DISK_GRAIN (1 << 20) /* bytes: less is no change */

struct disk_holder {
	struct node_role *n;
	struct arena name;
	struct str login;

	/* From the state: */
	int64_t limit, elsewhere; /* bytes; what counts towards the limit beside `bytes` */
	int64_t limit_since_ns;   /* KEY_BYTES_COUNT_SINCE */
	int64_t objects;          /* its part of them */
	bool is_moving;           /* its files may be counted on two nodes just now */

	/* From the last measurement: */
	struct arena arena;
	struct disk_trees trees;
	int64_t bytes, files, removed;
	bool is_active;
	int64_t measured_ms, cost_ms; /* when it began, and how long it took */
	int64_t moved;                /* how far the disk's free space had moved by then */
	int64_t granted;              /* the room that its trees were given */
	bool is_dirty;                /* its containers or volumes have changed since */
	bool has_new_terms;           /* its limit or a ceiling has */

	/* The one under way, without quotas: */
	struct loop_watch count; /* fd -1: none */
	struct arena next_arena;
	struct disk_trees next;
	int64_t *sizes;
	size_t got; /* bytes of `sizes` */

	struct disk_share share;
	bool is_fresh;   /* measured since its room was last enforced */
	bool is_stopped; /* by the disk, not by its limit */
	struct arena paused_arena;
	struct strs paused;
	int64_t reported_ms;
};

struct disk_holder *disk_holder_new(struct node_role *n, struct str login);
void disk_holder_free(struct disk_holder *h);

/* `copies_on`: the number of nodes among which objects are spread; 0 if they are elsewhere. */
void disk_holder_read_terms(struct disk_holder *h, struct view_txn *t, size_t copies_on);

/* Takes over the containers that this node has paused before it was restarted. */
void disk_holder_adopt(struct disk_holder *h, struct view_txn *t);

/* `done` is called at once with quotas, and otherwise when the child has answered. */
void disk_holder_measure(struct disk_holder *h, struct view_txn *t, void (*done)(void));

/* The lesser of what its limit and `share` leave; or DISK_ROOM_ANY. */
int64_t disk_holder_room_left(const struct disk_holder *h);

/* After a measurement and a verdict. `reserve` is the disk's; without `may_pause`, the verdict may
 * rest on old figures of its neighbours. */
void disk_holder_enforce(struct disk_holder *h, int64_t reserve, bool may_pause);

/* Whether the state lacks news of it, which is then in `out`. `is_known`: the state has a record.
 */
bool disk_holder_news(struct disk_holder *h, struct view_txn *t, struct disk_holding *out,
                      bool *is_known);

#endif
