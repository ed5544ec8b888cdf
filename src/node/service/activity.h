/* Whether a container still prints or writes, which tells a slow start from a hung one. */
#ifndef NODE_ACTIVITY_H
#define NODE_ACTIVITY_H

#include "node/node.h"

#define ACTIVITY_QUIET_MS 30000 /* the kernel may hold writes back for as long */

/* Writes count from the first call for this run. */
bool activity_is_recent(struct local *l);

/* Whether the health check may not have noticed yet that the container listens. The time counts
 * from the first call for this run. */
bool activity_awaits_check(struct local *l);

#endif
