/* What a node has and what of it is promised: the leader's books, one record for each node (key R/<node id>), changed in
 * the transaction that creates, moves, resizes or removes a container. Plain data. */
#ifndef MODEL_ROOM_H
#define MODEL_ROOM_H

#include "codec/field.h"

#define NETWORK_PORTS_MAX 16000                       /* of a network on one node: beyond netdev_max_backlog, broadcasts miss some */

struct amounts { int64_t memory, nano_cpus, disk; };  /* bytes; 1e9 = one core; bytes */

struct node_room {
	struct str     node;                          /* id */
	struct amounts has;                           /* of the machine; 0 where nobody has said: no limit */
	struct amounts kept;                          /* promised to containers of a stated size (-m, a package's label), and to firm ones */
	struct amounts elastic;                       /* ... to those of the default package: may be promised several times */
	int64_t        containers;
	bool           drained, lost;                 /* as struct node says; then it is in no list of candidates */
	struct field_time lost_since;                 /* while it is lost, its containers are billed up to this time */
	int64_t        unreported_ns;                 /* ... less this, which it has not reported */
	int64_t        disk_free, memory_used;        /* as struct disk_report */
	struct str     unknown;
};
extern const struct field node_room_fields[];

#define DISK_PLENTY (16ll << 30)                      /* free bytes: of more, the leader need not hear */

/* CMD_NODE_DISK: what is really free on a node's disk and used of its memory, which the promises above do not tell. */
struct disk_report {
	int64_t free;                                 /* bytes, at least 1; 0: plenty */
	int64_t memory_used;                          /* bytes of what the node offers to containers */
};
extern const struct field disk_report_fields[];

#endif
