/* The door's part in creating containers and services (model/door.h). */
#ifndef API_SERVICE_DOOR_H
#define API_SERVICE_DOOR_H

#include "api/api.h"

/* Checks the labels triton.http.* of a container that is about to be created, and that its account
 * may claim the names. EINVAL, EPERM. */
int door_route_check(struct req *r, const struct container *c, struct strs *warnings,
                     struct err *e);

#endif
