/* The trees that an account has on this node's disk: its volumes, and the writable layers of its
 * containers with their logs. With quotas the kernel knows their sizes; without, a child counts. */
#ifndef NODE_VOLUME_DISK_TREES_H
#define NODE_VOLUME_DISK_TREES_H

#include "node/node.h"

struct disk_tree {
	struct str name; /* of a volume, or a container's id */
	bool is_volume;
	bool is_running;
	bool is_exempt;       /* triton fills or starts it now, which must not fail */
	bool fills_ceiling;   /* as the disk of a VM is meant to */
	int64_t ceiling;      /* bytes; 0: unknown */
	int64_t bytes, files; /* `files` is known only with quotas */
	int64_t log_bytes;
	int64_t base; /* its bytes when the account last had room, or a writer was paused */
	uint64_t cpu_ns, cpu_base_ns; /* of a running container with mounts, without quotas */
};
DEFINE_LIST(disk_trees, struct disk_tree);

/* Lists them into `a`, and measures all that needs no child. `is_active`: a container of the
 * account runs on some node. */
struct disk_trees disk_trees_read(struct node_role *n, struct view_txn *t, struct arena *a,
                                  struct str account, bool *is_active);

/* Starts the child, which writes an int64_t for each tree. Returns the descriptor, or -1. */
int disk_trees_count(struct node_role *n, struct str account, const struct disk_trees *all);

/* Lets each tree and each log grow by `room` bytes, and each tree by `files`, up to its ceiling. */
void disk_trees_limit(struct node_role *n, struct str account, const struct disk_trees *all,
                      int64_t room, int64_t files);

/* The running container that has grown most since the trees' bases, with its volumes, if that is
 * by `least` bytes. Otherwise empty. Those that were created before `since_ns` do not count.
 * Nothing tells who has written to a shared volume, so it counts for the busiest of its writers. */
struct str disk_trees_fastest(struct node_role *n, struct str account, const struct disk_trees *all,
                              int64_t least, int64_t since_ns);

/* Adds those whose ceilings are nearly reached, up to the account's share of the list. */
void disk_trees_add_full(struct arena *a, struct str account, const struct disk_trees *all,
                         struct full_quotas *out);

#endif
