/* A deploy succeeds when its sites answer. Each route gets a request through the door, at the
 * door's address and not at what DNS says. Everything here blocks. */
#ifndef TOOL_DEPLOY_SITES_H
#define TOOL_DEPLOY_SITES_H

#include "tool/deploy/deploy.h"

/* Before the rollout: the routes, as HOST/PATH, that answer now. */
struct strs sites_answering(struct deploy *d, const struct plan *plan);
/* After it: EIO, with the logs shown, if one of those fails. */
int sites_compare(struct deploy *d, const struct plan *plan, struct strs answered, struct err *e);
/* After going back: EIO if a site of the present services fails. */
int sites_recheck(struct deploy *d, struct err *e);
/* At the end: the same for every route, when there is no better version to go back to. */
int sites_verify(struct deploy *d, const struct plan *plan, struct err *e);

/* The --host for a service that publishes the door's ports. */
const char *host_advice(struct deploy *d, const char *key);

#endif
