/* A node of 0.8.0 looks for what an operation has begun in a record deploying/, where this release
 * has it in the operation. So that record is written too until the last such node is upgraded.
 * Private to store/. */
#ifndef STORE_PROJECT_MIXED_H
#define STORE_PROJECT_MIXED_H

#include "base/version.h"
#include "model/project/project.h"
#include "store/cmd.h"

static inline int deploying_publish(struct command_env *c, const struct deploy_begin *deploy,
                                    struct err *e)
{
	if (records_known(c, RECORDS_0_9))
		return 0;
	return txn_put(c->t, key_make(c->a, KEY_DEPLOYING, c->account, deploy->project),
	               deploy_begin_fields, deploy, e);
}

static inline int deploying_withdraw(struct command_env *c, struct str project, struct err *e)
{
	return txn_del(c->t, key_make(c->a, KEY_DEPLOYING, c->account, project), e);
}

#endif
