/* Which of a container's volumes are served to it from other nodes, and how that is avoided. */
#ifndef API_SERVED_H
#define API_SERVED_H

#include "api/api.h"

/* Volume name -> the name of its home. */
struct pairs served_volumes(struct req *r, struct view_txn *t, const struct container *c);
void served_warnings(struct req *r, const struct container *c, struct strs *warnings);

/* Brings idle `local` volumes to the container's node, after a create and before a start. Where
 * that is not quick, they stay served, so nothing fails. Blocks while a volume is copied. */
void volumes_gather(struct req *r, const struct container *c);

/* Waits for such moves of its volumes that other requests began. False: none is on record. */
bool volumes_gather_wait(struct req *r, const struct container *c);

#endif
