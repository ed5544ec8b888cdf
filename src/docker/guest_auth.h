/* Who is calling on a container's /var/run/docker.sock: the creator of that container, without an
 * operator's rights. */
#ifndef DOCKER_GUEST_AUTH_H
#define DOCKER_GUEST_AUTH_H

#include "api/api.h"

int authorize_guest(struct req *r, struct err *e);

#endif
