/* Which networks the workers of each group (model/node/group.h) may send packets into, and what
 * their word counts for in other groups. */
#ifndef NODE_GROUP_NETWORKS_H
#define NODE_GROUP_NETWORKS_H

#include "model/node/group.h"
#include "overlay/apply.h"
#include "store/view.h"

struct group_networks {
	struct strs names; /* a group's number is its place here, from 1; none without groups */
	LIST_OF(struct overlay_group_vni) vnis;
};

int group_networks_read(struct view_txn *t, struct arena *a, const struct nodes *nodes,
                        struct group_networks *out, struct err *e);
/* 0 if it may send into all. */
uint32_t group_number(const struct group_networks *g, const struct node *n);

/* Whether what `n` says of its further addresses and subnets holds on `self` too. A worker could
 * name any, and close them to the containers of other groups. */
bool node_is_believed(const struct node *self, const struct node *n);
/* Those of its further addresses that count on `self`. Private ones always do. */
struct strs node_believed_ips(struct arena *a, const struct node *self, const struct node *n);

#endif
