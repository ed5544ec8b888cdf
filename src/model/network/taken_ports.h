/* The published ports that programs of the nodes' machines keep from a service. Pure. */
#ifndef MODEL_TAKEN_PORTS_H
#define MODEL_TAKEN_PORTS_H

#include "model/image/image.h"

struct str taken_port_key(struct arena *a, int64_t number, bool udp); /* "80/tcp" */

/* By that key: a sentence with the nodes and the remedy. A lost node's word is too old to count. */
struct pairs taken_ports_of(struct arena *a, const struct nodes *all, struct str service_id);

#endif
