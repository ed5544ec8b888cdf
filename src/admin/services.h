/* /triton/v1/services: what `triton service` needs beyond the Docker API. */
#ifndef ADMIN_SERVICES_H
#define ADMIN_SERVICES_H

#include "api/api.h"

/* With ?name=, the services of that stack, or else that service. */
int admin_services(struct req *r, struct err *e);
int admin_service_run(struct req *r, struct err *e);

#endif
