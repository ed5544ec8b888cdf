/* overlay_attach() in two steps, for a process that does not have the struct overlay of today. */
#ifndef OVERLAY_ATTACH_H
#define OVERLAY_ATTACH_H

#include "overlay/apply.h"

/* What the next container's link to a network is to be like. */
struct overlay_link {
	int32_t leaf; /* leaf.h; 0: the network's own bridge */
	int32_t mtu;
	bool isolated;
	bool fast; /* the network has the flow cache */
};

struct overlay_link overlay_link_plan(struct overlay *o, struct str network);

int overlay_link_make(int run_dir, const struct overlay_link *link,
                      const struct overlay_endpoint *ep, int netns, struct err *e);

#endif
