/* After `triton restore`, the restored node pulls the images that came from a registry again, one
 * at a time and by digest, so that a tag that has moved changes nothing. No password is stored:
 * an image that needs one waits until its owner pulls or runs it. */
#ifndef NODE_IMAGE_REPULL_H
#define NODE_IMAGE_REPULL_H

struct node_role;

/* Once, when the node has registered. It ends by itself when no such image is left. */
void repull_start(struct node_role *n);

#endif
