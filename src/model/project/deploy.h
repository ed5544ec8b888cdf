/* What the nodes and `triton deploy` agree on. */
#ifndef MODEL_DEPLOY_H
#define MODEL_DEPLOY_H

#include "base/str.h"

/* On a service: the TCP port that shows when a task without a health check is ready. */
#define LABEL_READY_PORT "triton.ready.port"

/* On a service: its name in the Compose file. */
#define LABEL_DEPLOY_SERVICE "deploy.triton.service"
/* On such a service: NAME:PORT of each --host, with commas between them. */
#define LABEL_DEPLOY_HOSTS "deploy.triton.hosts"
/* Likewise: the services that it depends on, and the file's names of those whose health it awaits.
 */
#define LABEL_DEPLOY_AFTER  "deploy.triton.after"
#define LABEL_DEPLOY_AWAITS "deploy.triton.awaits"
/* On a migration: a hash of the services that wait for it. */
#define LABEL_DEPLOY_FOR "deploy.triton.for"

/* A snapshot whose name is one of these and so many digits is deleted after so many days. */
#define DEPLOY_SNAPSHOT        "before-deploy."
#define RESTORE_SNAPSHOT       "before-restore."
#define COPY_SNAPSHOT          "for-copy."
#define DEPLOY_SNAPSHOT_DIGITS 17
#define DEPLOY_SNAPSHOT_DAYS   7

/* How the error of an operation that has gone back says so. What is still wrong follows. */
#define OPERATION_IS_BACK      " is back at the version before"
#define OPERATION_IS_UNCHANGED " is as it was"

static inline bool snapshot_name_is_automatic(struct str name)
{
	struct str prefix = str_head(name, (size_t)(str_find(name, '.') + 1));
	uint64_t number;

	return (str_is(prefix, DEPLOY_SNAPSHOT) || str_is(prefix, RESTORE_SNAPSHOT) ||
	        str_is(prefix, COPY_SNAPSHOT)) &&
	       name.n == prefix.n + DEPLOY_SNAPSHOT_DIGITS &&
	       str_to_u64(str_drop(name, prefix.n), &number);
}

#endif
