/* Traffic control (tc(8)), queued like the requests of os/net/netlink.h. */
#ifndef OS_NET_TC_H
#define OS_NET_TC_H

#include "os/net/netlink.h"

/* Links of one namespace that have these hooks share their two programs. */
enum tc_hook { TC_INGRESS = 1, TC_EGRESS };
void tc_hooks_add(struct netlink *nl, int index);                  /* present is success */
void tc_hook_set(struct netlink *nl, enum tc_hook h, int program); /* replaces; needs such a link */

/* For a link that others may have filters on: these run after theirs. Both calls act at once;
 * nothing may be queued. Deleting leaves the clsact qdisc, and absent is success. */
struct tc_programs {
	int ingress, egress;
};
int tc_programs_set(struct netlink *nl, int index, struct tc_programs p, struct err *e);
void tc_programs_delete(struct netlink *nl, int index);

/* At once, for a link of our own: this one runs ahead of those. */
int tc_first_ingress_set(struct netlink *nl, int index, int program, struct err *e);

/* Shares of what a link sends, by HTB. A packet's class is its tc_index (os/net/flow_cache.h). Each
 * class is sure of its rate, and borrows what others leave in proportion to its quantum. */
enum { TC_CLASS_UNLABELLED = 2, TC_CLASS_UNKNOWN }; /* tc_index 0; one without a class */
struct tc_class {
	uint16_t id;
	uint32_t quantum;    /* bytes */
	uint64_t rate, ceil; /* bytes a second */
};

/* At once; nothing may be queued. EEXIST: the link has another qdisc than the kernel's default. */
int tc_shares_add(struct netlink *nl, int index, uint64_t rate, struct err *e);
void tc_shares_delete(struct netlink *nl, int index); /* no qdisc but ours; absent is success */

/* At once. What this WireGuard link encrypts keeps its class on the link that sends it. */
int tc_classes_keep(struct netlink *nl, int tunnel, struct err *e);

void tc_class_set(struct netlink *nl, int index, const struct tc_class *c);
void tc_class_delete(struct netlink *nl, int index, uint16_t id);

#endif
