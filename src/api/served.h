/* Which of a container's volumes are served to it from other nodes. */
#ifndef API_SERVED_H
#define API_SERVED_H

#include "api/api.h"

/* Volume name -> the name of its home. */
struct pairs served_volumes(struct req *r, struct view_txn *t, const struct container *c);
void served_warnings(struct req *r, const struct container *c, struct strs *warnings);

#endif
