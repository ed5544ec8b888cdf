/* Tells a reader whether the leader would store a service's spec, by running the command and the
 * gate in a trial (store/trial.h). Nothing blocks. */
#ifndef STORE_SERVICE_PUT_TRIAL_H
#define STORE_SERVICE_PUT_TRIAL_H

#include "model/account/rbac.h"
#include "model/service/service.h"
#include "store/view.h"

struct put_trial {
	struct str account, actor;
	bool operator_;
	struct user_command user; /* without its command; no user: the account sends it */
	struct service_put put;   /* its networks may be named, and its image absent */
	struct str in_the_way;    /* the id of a service that is removed first, if any */

	struct str
		limit; /* set to why its tasks would wait for the account's limits, if they would */
};

/* Fails as the command would. What a deploy makes before it sends a spec is made up: the image, the
 * networks, and the data of a copy. */
int service_put_try(struct view_txn *view, struct arena *a, int64_t now_ns, struct put_trial *q,
                    struct err *e);

#endif
