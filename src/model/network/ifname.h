/* What an endpoint's interface is called inside the container. Pure. */
#ifndef MODEL_IFNAME_H
#define MODEL_IFNAME_H

#include "model/container/container.h"

#define OPTION_IFNAME "com.docker.network.endpoint.ifname" /* Compose's interface_name */
#define IFNAME_SIZE   16                                   /* IFNAMSIZ */

int ifname_check(struct str name, struct err *e); /* EINVAL */

struct str endpoint_ifname_wish(const struct endpoint_settings *ep); /* empty if there is none */
/* That name, or else eth<slot>. The result lies in `out`. */
struct str endpoint_ifname(const struct endpoint_settings *ep, char out[IFNAME_SIZE]);

#endif
