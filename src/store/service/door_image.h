/* The image that the door's service runs, which need not be the one that was added last. */
#ifndef STORE_SERVICE_DOOR_IMAGE_H
#define STORE_SERVICE_DOOR_IMAGE_H

#include "model/door/door.h"
#include "store/view.h"

/* All zero if there is no door. */
int door_image_read(struct view_txn *t, struct arena *a, struct door_image *out, struct err *e);

#endif
