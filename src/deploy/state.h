/* The answer of GET /triton/v1/projects/NAME/deploy, for the node that writes it and for those who
 * read it. Pure. */
#ifndef DEPLOY_STATE_H
#define DEPLOY_STATE_H

#include "model/project/operation.h"

/* What the running operation has done to the services. A node of 0.8.0 does not send it, so only a
 * driver, which asks its own node, may rely on it. */
struct deploy_change {
	bool has_begun;
	bool has_switched; /* the data of a restore has gone back */
};

struct deploy_state {
	bool supported, has_operations; /* by these a client knows that it fits */
	bool has_tree, has_users;
	bool locked;
	struct project_record record;
	struct str folder_obstacle; /* if the request has named a folder */

	/* A brief answer lacks these. */
	struct raw operation;      /* the one that runs, or the last; without its log */
	struct pairs lost_volumes; /* each with the name of its node */
	struct deploy_change change;
};
extern const struct field deploy_state_fields[];

/* Decodes the head of s->operation, and zeroes `out` if there is none. A kind or a phase that this
 * build does not know becomes 0. */
int deploy_state_operation(struct arena *a, const struct deploy_state *s, struct operation *out,
                           struct err *e);

#endif
