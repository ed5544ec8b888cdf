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

/* These two are also for anonymous callers. The first ends the request when the entry below
 * /LOGIN/public goes, or its account is no longer open. */
void revocation_watch_public(struct req *r, struct str path);
void revocation_watch_bucket(struct req *r, struct str right); /* a record for `is_lost` */

/* The test for the first. Deleting or moving an object is how one makes it private there. */
bool is_public_no_more(struct view_txn *t, struct arena *a, struct str path);

/* `caller` is empty for an anonymous one. It is called outside of any transaction. */
typedef bool right_is_lost_fn(struct api *api, struct principal *caller, struct str right);

int revocation_start(struct api *api, struct server *server, right_is_lost_fn *is_lost,
                     struct err *e);

#endif
