/* Access keys, and the sealing of their secrets and those of buckets. */
#ifndef API_AUTH_CREDENTIALS_H
#define API_AUTH_CREDENTIALS_H

#include "api/background.h"
#include "model/account/sealed_credential.h"

/* accesskeys.c. The caller's access keys. `user` is an id or a login that the caller may manage.
 * Without one, a user reaches only their own keys, and the account all. */

/* These two leave out the secrets. */
int api_accesskeys(struct req *r, struct str user, struct accesskeys *out, struct err *e);
const struct accesskey *api_accesskey(struct req *r, struct str user, struct str id, struct err *e);
/* Takes k->user and k->description, and fills in the rest. */
int api_accesskey_add(struct req *r, struct accesskey *k, struct err *e);
int api_accesskey_remove(struct req *r, struct str user, struct str id, struct err *e);

/* --- credentials.c --- */

/* Replaces `secret` by `sealed`, once every node can read that. */
int credential_seal(struct req *r, struct str *secret, struct str *sealed, struct err *e);

/* Sets `secret`, in `a`, if the record `key` has it sealed. The first use asks the node role, and
 * blocks. */
int credential_open(struct api *api, struct arena *a, struct str key, struct str sealed,
                    struct str *secret, struct err *e);

background_scan_fn credentials_scan; /* seals those from before an upgrade */

#endif
