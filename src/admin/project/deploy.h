/* What `triton deploy` asks before it changes anything. Neither request stores anything. */
#ifndef ADMIN_DEPLOY_H
#define ADMIN_DEPLOY_H

#include "api/api.h"
#include "api/service/spec.h"

/* Takes Docker's ServiceSpec, and answers with the "refusals" and "warnings" that creating it would
 * get, or updating the service of its name. "removal_refusal" says why the caller may not remove
 * that service, and "hosts" are the names that the door would serve. The spec's image, networks,
 * secrets and configs need not exist yet. */
int admin_service_check(struct req *r, struct err *e);

/* The container of such a spec, without its image, networks and routes. */
int admin_spec_plan(struct req *r, struct service_request *q, struct container *out, struct err *e);

/* Makes `create`, which is that of `q` or a copy, the request for that container. */
void admin_spec_without_image(struct req *r, const struct service_request *q,
                              struct create_request *create);
/* deploy_trial.c: fails as the command that stores the spec would, or as the gate. */
int admin_spec_try(struct req *r, struct str spec_json, const struct pairs *task_labels,
                   struct strs *warnings, struct err *e);

/* Takes "data", and answers with a keyed hash of it. A secret can be named after that, where a
 * plain hash would let whoever lists the secrets check guesses at home. */
int admin_secret_fingerprint(struct req *r, struct err *e);

#endif
