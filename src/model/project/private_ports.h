/* The usual ports of databases, caches, queues and debuggers. A deploy opens one only on request,
 * and the status names one that is open without. */
#ifndef MODEL_PRIVATE_PORTS_H
#define MODEL_PRIVATE_PORTS_H

#include <stdint.h>

/* What usually listens on that port of a container, such as "a database"; or NULL. */
const char *private_port_kind(int64_t target);

#endif
