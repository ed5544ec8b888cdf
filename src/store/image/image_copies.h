/* The copies of images that go with a removed node. Private to store/. */
#ifndef STORE_IMAGE_COPIES_H
#define STORE_IMAGE_COPIES_H

#include "store/cmd.h"

/* Forgets them. An image that no other node has is then without content, as after a restore
 * (store/backup/restored.h), so that builds and pulls make it again. Returns 1 when more are left
 * for another command. */
int image_copies_forget_node(struct command_env *c, struct str node, struct err *e);

#endif
