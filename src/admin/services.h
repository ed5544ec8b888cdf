/* /triton/v1/services: what `triton service` needs beyond the Docker API. */
#ifndef ADMIN_SERVICES_H
#define ADMIN_SERVICES_H

#include "api/api.h"

/* With ?name=, only the service or stack of that name. */
int admin_services(struct req *r, struct err *e);
/* Creates a container that is removed when it exits. Of the body, which is that of Docker's create,
 * only Image, Cmd, Tty and OpenStdin count. */
int admin_service_run(struct req *r, struct err *e);

#endif
