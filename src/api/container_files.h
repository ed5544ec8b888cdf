/* The files of a container that has never started. Its node fetches the image and fills the volumes
 * only at the first start, so whoever needs them earlier asks for that here. Both calls block. */
#ifndef API_CONTAINER_FILES_H
#define API_CONTAINER_FILES_H

#include "api/api.h"

int container_fetch_images(struct req *r, const struct container *c, struct err *e);

/* Fills the volumes of the containers that `h` names in --volumes-from from their own images. */
int volumes_from_fill(struct req *r, const struct host_config *h, struct err *e);

#endif
