/* /triton/v1/images: the images that operators offer to every account. */
#ifndef ADMIN_IMAGES_H
#define ADMIN_IMAGES_H

#include "http/server.h"

endpoint_fn admin_images, admin_image_publish, admin_image_unpublish;

#endif
