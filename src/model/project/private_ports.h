/* The usual ports of databases, caches, queues and debuggers. A deploy opens one only on request,
 * and the status names one that is open without. */
#ifndef MODEL_PRIVATE_PORTS_H
#define MODEL_PRIVATE_PORTS_H

#include "codec/json_tree.h"

/* What usually listens on that port of a container, such as "a database"; or NULL. */
const char *private_port_kind(int64_t target);
/* What --publish calls an item of EndpointSpec.Ports: its published number, or without one the
 * container's. */
const char *port_choice_name(const struct json *port);

#endif
