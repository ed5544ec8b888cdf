/* Who the author of a service is after a request, and planning with that author's rights. */
#ifndef API_SERVICE_AUTHOR_H
#define API_SERVICE_AUTHOR_H

#include "api/service/services.h"

/* Makes the container of a template. It may be called twice, and must change no state. */
typedef int template_planner(struct req *r, struct service_request *q, struct container *out,
                             struct err *e);

/* `old` is NULL for a new service. The image of `q` is resolved already. */
int service_plan_as_author(struct req *r, const struct service *old, template_planner *plan,
                           struct service_request *q, struct container *out, struct err *e);

/* What template_digest() of the hash is for a template with this container. */
struct str template_digest_of(struct arena *a, const struct container *c);

#endif
