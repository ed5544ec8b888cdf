/* Translates each account's outgoing connections to its block of the node's source ports
 * (model/network/port_block.h), and drops those of a network that has none. Connections that exist
 * keep their ports. The rules have a table of their own, whose chain comes before the node's other
 * NAT and takes its place. Without `tenants` there is no such table. */
#ifndef OVERLAY_PORT_BLOCKS_H
#define OVERLAY_PORT_BLOCKS_H

#include "model/network/port_block.h"
#include "overlay/apply.h"

struct port_owner {
	struct strs networks;             /* ids; those that are not here are skipped */
	uint16_t first[PORT_BLOCK_SIZES]; /* of its block of each size; 0: it has none */
	int size;                         /* of the one for new connections; -1: none */
	bool churns;                      /* that one is mostly filled with closed connections */
	uint64_t opened;                  /* set by overlay_port_blocks_count() */
};
DEFINE_LIST(port_owners, struct port_owner *);

/* NULL removes the table. Call it before the first container of a new network starts: that may have
 * the uplink of another account's network that is gone. */
int overlay_port_blocks_set(struct overlay *o, const struct port_owners *all, struct err *e);

/* How many connections each owner has opened. The figure falls when a network goes. */
int overlay_port_blocks_count(struct overlay *o, const struct port_owners *all, struct err *e);

struct port_census {
	/* By a block's first unit: the most entries that it has towards one port of one server. */
	struct port_load {
		uint16_t all, open;
	} load[PORT_UNITS];
	char busy[PORT_UNITS]; /* as in struct port_request */
	bool has_strays;       /* some entries are in the blocks' range, and in no block */
};

/* Reads the whole conntrack table: for a forked child, which needs no descriptor of its parent's.
 * It deletes the entries that lie in another owner's block, and the closed ones that fill a block
 * beyond a quarter. */
int overlay_port_blocks_census(const struct overlay *o, const struct port_owners *all,
                               struct port_census *out, struct err *e);

#endif
