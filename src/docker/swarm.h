/* The handlers of Docker's swarm mode: services, tasks, nodes and the swarm itself. */
#ifndef DOCKER_SWARM_H
#define DOCKER_SWARM_H

#include "api/service/services.h"
#include "docker/docker.h"

endpoint_fn services_get, service_inspect, service_create, service_update, service_remove;
endpoint_fn tasks_get, task_inspect, service_logs, task_logs;
endpoint_fn swarm_nodes_get, swarm_node_inspect, swarm_node_update, swarm_node_remove;
endpoint_fn secrets_get, secret_inspect, secret_create, secret_update,
	secret_remove; /* and configs */
endpoint_fn swarm_inspect, swarm_init, swarm_leave;

/* The member "Swarm" of /info. */
struct raw swarm_info(struct req *r, struct view_txn *t);

/* Whether one of the filter's values is a prefix of `value`; true without the filter. */
bool filters_match_prefix(const struct filters *f, const char *name, struct str value);

struct raw swarm_version(struct arena *a, int64_t index); /* {"Index":N} */
/* Opens an object with the members that all of a swarm's have, and a comma. */
void swarm_object_begin(struct buf *b, struct str id, int64_t version, struct field_time created,
                        struct field_time updated);

#endif
