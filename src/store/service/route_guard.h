/* The allow lists of a route whose backends differ. All of them hold, so a container that joins a
 * route cannot open it. Pure. */
#ifndef STORE_SERVICE_ROUTE_GUARD_H
#define STORE_SERVICE_ROUTE_GUARD_H

#include "base/arena.h"

#define ALLOW_NOBODY     "0.0.0.0/32" /* an empty list would allow all */
#define ALLOW_JOINED_MAX 2048         /* bytes; the subnets beyond that are left out */

/* The addresses that are on both lists, as a list. An empty one has all addresses. */
struct str allow_lists_intersect(struct arena *a, struct str one, struct str other);

#endif
