/* Where services and secrets meet, in the leader's transaction. Private to store/.
 *
 * The API's template names secrets without revisions. The leader fills them in and appends a digest
 * of them to the template's hash, so new bytes make its tasks out of date like any other change. */
#ifndef STORE_SECRET_USE_H
#define STORE_SECRET_USE_H

#include "model/service/secret.h"
#include "store/service/task.h"

static inline bool template_has_secrets(struct str hash)
{
	return str_find(hash, '+') >= 0;
}

int secret_load(struct command_env *c, struct str id, struct secret *out, struct err *e);

/* Gives the template of `q` the newest revisions, or with q->keep_revisions those that the service
 * has. EINVAL: a secret is gone, or all together are too large. */
int secrets_pin(struct command_env *c, struct service_put *q, struct err *e);
/* Before a rollback. EINVAL if a revision that the container names is gone. */
int secrets_check_present(struct command_env *c, const struct container *ct, struct err *e);

/* Begins an update of each service that has an older revision. Jobs are not run again. */
int secret_roll_services(struct command_env *c, const struct secret *s, struct err *e);
/* Makes `next` the spec of a service for which service_rolls_for_secret() holds. */
void secret_rollout_continue(struct command_env *c, struct service *s,
                             const struct service_spec *next);
/* EINVAL while a service uses it, or could still roll back to it by itself. */
int secret_check_unused(struct command_env *c, const struct secret *s, struct err *e);
/* Deletes the account's former revisions that no template names. */
int secrets_collect(struct command_env *c, struct err *e);

#endif
