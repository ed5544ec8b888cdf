/* The images that services need even while they have no task: those of the present spec and of the
 * one that a rollback returns to. Each call reads all services of the account. */
#ifndef STORE_SERVICE_IMAGES_H
#define STORE_SERVICE_IMAGES_H

#include "store/txn.h"
#include "store/view.h"

/* Both add pairs of an image's id and the reason to `out`. */
int service_images_txn(struct txn *t, struct arena *a, struct str account, struct pairs *out,
                       struct err *e);
int service_images_view(struct view_txn *t, struct arena *a, struct str account, struct pairs *out,
                        struct err *e);
/* The first also gives the images of kept releases (model/project/project.h), as this does for a
 * view. */
int release_images_view(struct view_txn *t, struct arena *a, struct str account, struct pairs *out,
                        struct err *e);

#endif
