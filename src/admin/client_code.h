/* What the portal shows exactly as a command does, it gets from that command's own code. That is of
 * a higher layer (tool/served.c), so the program hands it to the API role at its start. */
#ifndef ADMIN_CLIENT_CODE_H
#define ADMIN_CLIENT_CODE_H

#include "http/client.h"
#include "model/admin.h"

/* `triton project restore` of a snapshot, or else `triton deploy --rollback --to`. */
struct served_return {
	struct arena *a;
	struct http_client http; /* leads to this node */
	struct str headers;      /* which give each request the rights of the caller */
	const char *account, *project, *snapshot, *release;
	struct str agreed; /* the plan that the caller has seen; without one, nothing is changed */

	struct str plan;
	int64_t number; /* of the operation that has begun */
};

struct client_code {
	/* Blocks until the hand-over. EBUSY if the plan is no longer the agreed one. */
	int (*project_return)(struct served_return *q, struct err *e);
	/* The lines to send to the owner of a new account, or with k->code to whoever is invited.
	 */
	struct str (*lines)(struct arena *a, struct str login, const struct keys_added *k,
	                    struct strs managers);
};
extern const struct client_code *client_code; /* NULL in a program without commands */

#endif
