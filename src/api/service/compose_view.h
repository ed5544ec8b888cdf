/* The tasks of deployed projects, as the containers that Compose would have made. Their records do
 * not have Compose's labels and names: with those, a deploy would take them for what
 * `docker compose up` has left, and remove them. */
#ifndef API_SERVICE_COMPOSE_VIEW_H
#define API_SERVICE_COMPOSE_VIEW_H

#include "api/service/services.h"

/* The task that stands for one replica: the one that serves, or else the newest. */
struct compose_replica {
	struct str container;         /* its id */
	struct str name;              /* that Compose would give it */
	struct str project, key;      /* as in the file */
	struct str service;           /* its name here */
	struct published_ports ports; /* of the service, which its tasks do not have */
	int64_t number;
	bool ended;
};
DEFINE_LIST(compose_replicas, struct compose_replica);

/* Those of the caller's account, in the request's arena. */
int compose_replicas_read(struct req *r, struct view_txn *t, struct compose_replicas *out,
                          struct err *e);
/* Sets `id` if a replica has this name. EINVAL if those of several projects have. */
int compose_replica_find(struct req *r, struct view_txn *t, struct str name, struct str *id,
                         struct err *e);
/* Gives the container Compose's labels and name, if it is one of them. */
void compose_replica_show(struct arena *a, const struct compose_replicas *all, struct container *c);

#endif
