/* Which nodes can run a container, and from which image: the one that it was created from, or an
 * alternate for another architecture (model/image/image.h). All memory is in the command's arena.
 */
#ifndef STORE_IMAGE_CHOICE_H
#define STORE_IMAGE_CHOICE_H

#include "store/cmd.h"

struct image_choice {
	struct image *v; /* the first is the container's present one */
	size_t n;
	struct str proven; /* the architecture of its present node, which may have an emulator */
	bool anywhere;
};

int image_choice_load(struct command_env *c, const struct container *ct, struct image_choice *out,
                      struct err *e);
/* The image for the node with this id; NULL if it runs none. */
const struct image *image_choice_for(struct command_env *c, const struct image_choice *choice,
                                     struct str node);
/* Gives the container the image for its node, with that image's environment. */
void image_choice_apply(struct command_env *c, const struct image_choice *choice,
                        struct container *ct);
/* Adds the image, its architectures and the remedy to the refusal in `e`. Returns -1. */
int image_choice_explain(struct command_env *c, const struct image_choice *choice,
                         const struct container *ct, struct err *e);

#endif
