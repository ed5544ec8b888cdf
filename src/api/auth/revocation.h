/* Ends open requests and streams whose caller has lost a credential or a right. Each connection is
 * labelled with its caller, and one thread checks the labels, so no handler has to. */
#ifndef API_AUTH_REVOCATION_H
#define API_AUTH_REVOCATION_H

#include "api/auth/resource.h"
#include "object/tree.h"

/* Call one of these once who(r) is authenticated. `access_key` is the id of an S3 key, or empty. */
void revocation_watch(struct req *r, struct str access_key);
int api_admit(struct req *r, struct err *e); /* also req_owner() */

/* Call one of these once a user is authorized: the request ends if an active role's tag goes. */
void revocation_watch_resource(struct req *r, struct str collection, const struct resource *o);
void revocation_watch_object(struct req *r, const struct object_walk *w);

int revocation_start(struct api *api, struct server *server, struct err *e);

#endif
