/* How much of its package's disk a container gets if its account has a disk limit. Every quota
 * counts in full against that limit, and the default package has 25 GiB for the container and for
 * each of its volumes. So a few containers that nobody gave a size would use up most limits. */
#ifndef STORE_DISK_SHARE_H
#define STORE_DISK_SHARE_H

#include "store/cmd.h"

/* Lowers `r->disk`, which is that of the package. `had` are the container's present resources. */
int disk_share_apply(struct command_env *c, const struct container *ct, const struct resources *had,
                     struct resources *r, struct err *e);

#endif
