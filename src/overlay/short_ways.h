/* Where the short way (os/net/short_way.h) is open. There is one rule: in a namespace that has no
 * filters but our fixed ones. So it is closed in a network with a guarded container on this node,
 * and in the node's namespace if another program has a chain there. */
#ifndef OVERLAY_SHORT_WAYS_H
#define OVERLAY_SHORT_WAYS_H

#include "os/net/short_way.h"
#include "overlay/apply.h"

/* Call it when a chain of the node's namespace may have come. overlay_sync() notices the rest. */
void overlay_host_filter_changed(struct overlay *o);

/* --- for the other files of overlay/ --- */

struct net;

/* At the start: takes over an earlier process's connections, and closes what it had opened. */
int short_ways_recover(struct overlay *o, struct err *e);
int short_ways_open(struct overlay *o, struct err *e); /* the maps; idempotent */
void short_ways_close(struct overlay *o);
void short_ways_remove(struct overlay *o); /* after the last network */

/* What the programs are made for. */
struct short_way_zone short_ways_of_node(const struct overlay *o, enum short_way_links links);
struct short_way_zone short_ways_of_network(const struct overlay *o, const struct net *n,
                                            enum short_way_links links);

/* Before a network gets its firewall, and after it has lost it. */
int short_ways_guard(struct overlay *o, struct net *n, bool guarded, struct err *e);

void short_ways_update(struct overlay *o, struct net *n); /* its own addresses have changed */
void short_ways_update_node(struct overlay *o);

#endif
