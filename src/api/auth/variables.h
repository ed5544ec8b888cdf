/* Variables hold passwords, so their values are shown only to a caller who could set or use them.
 * Others get their names. Nothing blocks. */
#ifndef API_AUTH_VARIABLES_H
#define API_AUTH_VARIABLES_H

#include "api/api.h"
#include "model/container/container.h"

void container_variables_conceal(struct req *r, struct view_txn *t, struct container *c);
/* `json` is a spec of the service of that name, or of one of its tasks. */
struct raw service_variables_conceal(struct req *r, struct view_txn *t, struct arena *a,
                                     struct str name, struct raw json);

#endif
