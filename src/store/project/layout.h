/* Where a deploy will put a project's volumes (sites.h). Its services are created one by one, but
 * the first volume must go to a node that has room for them all and meets their constraints. So
 * their tasks are placed beforehand in a trial, by the code that will place them later. */
#ifndef STORE_PROJECT_LAYOUT_H
#define STORE_PROJECT_LAYOUT_H

#include "model/project/project.h"
#include "store/trial.h"

struct layout_service {
	struct service_spec spec;
	struct container template;
	bool stays; /* the deploy leaves its tasks as they are */
};

struct layout_request {
	struct str account, project;
	LIST_OF(struct layout_service) services; /* in the order of the deploy */
	bool has_binds;                          /* it has or gets a volume for its bound data */
	struct str copy_of; /* the project from which its volumes are about to be filled */
};

/* A volume that a service will get over the network, although it is not a shared one. */
struct served_volume {
	struct str service, volume;
	struct str home, node; /* the names of the volume's node and of the task's */
};
DEFINE_LIST(served_volumes, struct served_volume);

struct layout_forecast {
	struct project_layout layout;
	struct served_volumes served;
	struct str gather_on; /* the name of a node on which the gathered project would need none */
};

int layout_foresee(struct trial *t, struct arena *a, const struct layout_request *q,
                   struct layout_forecast *out, struct err *e);

#endif
