/* Blocks of a node's source ports, as a carrier's NAT has them (RFC 6888). With `tenants` on, an
 * account's connections leave a node only from the blocks that it holds there. Pure.
 *
 *     port-block/<node>/<first port>          struct port_use: it is held
 *     port-use/<until>/<node>/<first port>    struct port_use: a use that has ended
 *
 * A node uses a block only after its grant is committed, and gives it back only when no connection
 * is left in it. The records outlive their account and their node, for ADDRESS_USE_DAYS. */
#ifndef MODEL_PORT_BLOCK_H
#define MODEL_PORT_BLOCK_H

#include "codec/field.h"

#define KEY_PORT_BLOCK "port-block"
#define KEY_PORT_USE   "port-use"

/* Below the ports that the node's own programs get. The door tells the two apart by that, too. */
#define PORT_BLOCKS_FIRST 1024
#define PORT_BLOCKS_END   32768
#define PORT_BLOCKS_PORTS (PORT_BLOCKS_END - PORT_BLOCKS_FIRST)

/* An account's share of a node is one block of each size: 16, 64, 256, 1,024 and 4,096 ports. */
#define PORT_BLOCK_SIZES       5
#define PORT_UNIT              16
#define PORT_UNITS             (PORT_BLOCKS_END / PORT_UNIT)
#define PORT_BLOCK_PORTS(size) (PORT_UNIT << 2 * (size))
#define PORT_BLOCKS_RESERVE    4096 /* ports that only the smallest blocks may take */

struct port_use {
	struct str node, node_name;
	struct strs addresses; /* the node's. When they change, a new use begins */
	int64_t first, ports;
	struct str account, account_id;
	struct field_time since, until; /* until 0: it lasts */
};
extern const struct field port_use_fields[];
DEFINE_LIST(port_uses, struct port_use);

/* From a node, about itself. It may arrive twice. */
struct port_request {
	struct port_uses wanted;   /* account, account_id and ports */
	struct port_uses returned; /* account_id and first */
	struct str busy; /* a byte for each unit; not 0: a connection without a block is there */
};
extern const struct field port_request_fields[];

struct node;
struct strs port_use_addresses(struct arena *a, const struct node *n);

/* The smallest size that has that many ports, or else the largest. */
int port_block_size(int64_t ports);

/* Where a new block of that size goes: its first port, or 0 if the node cannot spare one. */
int64_t port_block_place(const struct port_uses *held, struct str busy, int size);

#endif
