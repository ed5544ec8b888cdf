/* Operations on the caller's secrets and configs, and their files in a service's tasks. */
#ifndef API_SERVICE_SECRETS_H
#define API_SERVICE_SECRETS_H

#include "api/api.h"
#include "api/service/spec.h"
#include "store/secret.h"

/* What users' rules call them. */
static inline const char *secret_collection(bool is_config)
{
	return is_config ? "configs" : "secrets";
}

/* Creates one, or with put->id updates it. `plain` is empty to keep the bytes; a secret's are
 * sealed and then wiped. Blocks until it is stored, not until its services have rolled. */
int api_secret_put(struct req *r, struct secret_put *put, struct str plain, struct str *id,
                   struct err *e);

/* Gives `c`, whose mounts are planned, the files that the spec names, without revisions. */
int secret_files_plan(struct req *r, const struct service_request *q, struct container *c,
                      struct err *e);

#endif
