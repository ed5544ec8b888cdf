/* The images for the door and for backups that come with the program (tool/install/release.h).
 *
 * Besides `latest`, which the door and the backups use, such a file has the tag `bundled`, and a
 * label that names its release. So the data center needs no record to know whose image it has: once
 * an operator has added another, `latest` is not `bundled` any more, and is left alone. */
#ifndef TOOL_SYSTEM_IMAGES_H
#define TOOL_SYSTEM_IMAGES_H

#include "tool/admin.h"

/* `triton system update`. */
int system_update(struct admin *c, char **word, struct err *e);

/* `triton system-follow RUN_DIR` does the same once all nodes have this version, and ends. */
int system_follow_main(int argc, char **argv);

/* A PUT that needs the image "door" or "backup". If that is missing, it is loaded first. */
int system_image_send(struct admin *c, const char *image, const char *target, const struct field *f,
                      const void *in, struct err *e);

int system_image_load(struct admin *c, const char *path, struct err *e); /* vmm_image.c */

#endif
