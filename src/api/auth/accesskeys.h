/* The caller's access keys. `user` is an id or a login that the caller may manage. Without one, a
 * user reaches only their own keys, and the account all. */
#ifndef API_AUTH_ACCESSKEYS_H
#define API_AUTH_ACCESSKEYS_H

#include "api/api.h"
#include "model/accesskey.h"

/* These two leave out the secrets. */
int api_accesskeys(struct req *r, struct str user, struct accesskeys *out, struct err *e);
const struct accesskey *api_accesskey(struct req *r, struct str user, struct str id, struct err *e);
/* Takes k->user and k->description, and fills in the rest. */
int api_accesskey_add(struct req *r, struct accesskey *k, struct err *e);
int api_accesskey_remove(struct req *r, struct str user, struct str id, struct err *e);

#endif
