/* `triton volume restore` without a label, for a project's volume whose node is lost. The project's
 * other volumes there go with it (store/volume/failover_set.c), or else the node's return would
 * leave the project with data of two instants. Everything blocks.
 *
 * Nothing here authorizes: no user may restore a volume, and the account may restore them all. */
#ifndef API_RESTORE_SET_H
#define API_RESTORE_SET_H

#include "api/api.h"
#include "model/volume/volume_restore.h"

/* Returns 1 if the set has begun, with its names in `out->with`; 0 if `v` goes alone; or -1. */
int restore_set_begin(struct req *r, const struct volume *v, struct volume_restore *out,
                      struct err *e);
/* Whether such a set is taking the volume, or has just taken it. Then `out` is that restore. */
bool restore_set_has_taken(struct req *r, const struct volume *v, struct volume_restore *out);

#endif
