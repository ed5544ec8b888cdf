/* Which labels of an image its containers get. Whoever publishes an image must not decide that a
 * container gets the requests for a name of the account. Pure. */
#ifndef API_IMAGE_LABELS_H
#define API_IMAGE_LABELS_H

#include "model/image/image.h"

/* Of a pulled image, this leaves out the host names, with the rest of their routes, and the names
 * in DNS. A route whose host name is in `own` keeps the image's options, such as its allow list.
 * What `former` has with the same value stays too. `warnings` may be NULL. */
struct pairs image_labels_admit(struct arena *a, const struct image *image, const struct pairs *own,
                                const struct pairs *former, struct strs *warnings);

#endif
