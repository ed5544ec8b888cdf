/* What a node gives up when its disk runs short. The node asks (node/image/tidy.c) and the leader
 * decides (store/cmd/tidy.c), so two nodes never both count on the other's copy. */
#ifndef MODEL_TIDY_H
#define MODEL_TIDY_H

#include "codec/field.h"
#include "model/node/room.h"

/* Whether a node gives things up: less than a sixth is free. Both numbers have the same unit. */
static inline bool disk_is_short(int64_t size, int64_t free)
{
	return free < size / 6;
}

/* The bytes that a node keeps from its largest account (sched/disk_shares.h). */
static inline int64_t disk_reserve(int64_t size)
{
	return size / 10 < DISK_PLENTY ? size / 10 : DISK_PLENTY;
}

/* Whether it also gives up what cannot be had again. Both numbers are bytes. */
static inline bool disk_is_nearly_full(int64_t size, int64_t free)
{
	return free < disk_reserve(size);
}

enum tidy_stage {
	TIDY_COPIES, /* of images that two other nodes have */
	TIDY_CACHE,  /* of builds */
	TIDY_PULLED, /* images that a registry has, and nothing uses */
	TIDY_STAGES,
};

/* CMD_NODE_TIDY, for one account. In the result, both numbers say what was given up. */
struct tidy {
	int64_t stage;
	int64_t bytes; /* it stops at so many, counting shared layers for each image */
	int64_t count;
	bool building;   /* a build runs on the node */
	bool spare_lost; /* CMD_REMOVED_TIDY: the writes that a lost node has brought back stay */
	struct strs payers; /* CMD_REMOVED_TIDY: only these accounts give up anything for room */
};
extern const struct field tidy_fields[];

#endif
