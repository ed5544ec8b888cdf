/* Access keys: the shared secrets that sign S3 requests. An id is LOGIN_DIGITS, so it leads to its
 * record without an index. */
#ifndef MODEL_ACCESSKEY_H
#define MODEL_ACCESSKEY_H

#include "codec/field.h"

#define KEY_ACCESSKEY  "accesskey" /* /<login>/<id>: struct accesskey */
#define ACCESSKEYS_MAX 256         /* of an account and its users */

struct accesskey {
	struct str id, secret, description;
	struct str user; /* an id when stored, a login when shown; empty: the account itself */
	struct field_time created;
	struct str
		sealed; /* in the state, in place of `secret` (model/account/sealed_credential.h) */
};

DEFINE_LIST(accesskeys, struct accesskey);

extern const struct field accesskey_fields[];
#define accesskey_public_fields (accesskey_fields + 2) /* without the secret */

struct str accesskey_login(struct str id);
struct str accesskey_key(struct arena *a, struct str id);

#endif
