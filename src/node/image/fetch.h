/* Fetching an image from a node that has it. */
#ifndef NODE_IMAGE_FETCH_H
#define NODE_IMAGE_FETCH_H

#include "node/node.h"

int op_image_here(struct ipc_req *r, void *in, struct err *e);
/* Before a start: 0 its image and those that it mounts are here, 1 one is on its way (the scan comes again when it has ended), -1 it cannot be had. */
int fetch_images(struct node_role *n, const struct container *c, struct err *e);
/* Fetches an image of the account that has this layer. 1 it is on its way, 0 there is none to fetch, -1 it cannot be had. */
int fetch_layer(struct node_role *n, struct str account, struct str diff_id, struct err *e);
void fetch_event(struct node_role *n, const struct event *ev); /* after a load or pull, earlier failures do not count */
bool fetch_copy(struct node_role *n, struct str account, struct str image); /* it is on its way; false: it could not be had just now */
bool fetch_is_active(const struct node_role *n); /* any image is on its way */

#endif
