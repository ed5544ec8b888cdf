/* The rules of store/gate/builds.h, for the caller of a request. */
#ifndef API_AUTH_CONFINEMENT_H
#define API_AUTH_CONFINEMENT_H

#include "api/api.h"

/* The id of a calling user who is limited to host names, or nothing. */
struct str api_confinement(struct req *r);
/* `name` is whatever image_find() takes, and `project` is empty for a build. EPERM. */
int image_name_authorize(struct req *r, struct view_txn *t, struct str name, struct str project,
                         struct err *e);

#endif
