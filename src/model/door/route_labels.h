/* The labels that put a container behind the door (model/door/door.h). Those of the form
 * triton.http.OPTION describe one route, and triton.http.ID.OPTION each further one. Pure. */
#ifndef MODEL_ROUTE_LABELS_H
#define MODEL_ROUTE_LABELS_H

#include "model/door/door.h"

/* The routes come in the order of their ids, so the one without an id is the first. EINVAL, and no
 * route, if any label below triton.http. is unknown or malformed. */
int route_labels_parse(struct arena *a, const struct container_config *config,
                       struct route_requests *out, struct err *e);

/* The same for one such label by itself. */
int route_label_check(struct arena *a, struct pair label, struct err *e);

/* Returns whether they give any route a host. */
bool route_labels_present(const struct pairs *labels);

/* The longest timeout among its routes, in seconds; 0 if none has one. */
int64_t route_labels_timeout_s(const struct container_config *config);

/* Copies a service's own route labels to its containers. */
void route_labels_inherit(struct arena *a, const struct pairs *service, struct pairs *container);

/* The label that sets this option of a route. */
struct str route_label(struct arena *a, const struct route_request *route, const char *option);

/* Its names, and then those that redirect. */
struct strs route_request_hosts(struct arena *a, const struct route_request *route);

/* Whether a door from an image before 0.5.0, which outlives an upgrade, cannot serve it. */
bool route_needs_new_door(const struct route_request *route);

#endif
