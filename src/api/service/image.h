/* Which image the name in a service's spec means. A tag that the account last pulled or pushed
 * belongs to its registry, which is asked again. One that it built, loaded or set is its own. */
#ifndef API_SERVICE_IMAGE_H
#define API_SERVICE_IMAGE_H

#include "api/service/services.h"

/* Sets `*id`, and may pull and add warnings to `q`. `old` is NULL for a new service. A spec that
 * the client has only read and returned, as `service scale` does, keeps its image even if the tag
 * has moved; one `from_file` does not. */
int service_image_resolve(struct req *r, const struct service *old, struct service_request *q,
                          bool from_file, struct pull_call *pull, struct str *id, struct err *e);

#endif
