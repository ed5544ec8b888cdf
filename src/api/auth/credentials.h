/* Sealing and opening the secrets of access keys and buckets (model/sealed_credential.h). */
#ifndef API_AUTH_CREDENTIALS_H
#define API_AUTH_CREDENTIALS_H

#include "api/background.h"
#include "model/sealed_credential.h"

/* Replaces `secret` by `sealed`, once every node can read that. */
int credential_seal(struct req *r, struct str *secret, struct str *sealed, struct err *e);

/* Sets `secret`, in `a`, if the record `key` has it sealed. The first use asks the node role, and
 * blocks. */
int credential_open(struct api *api, struct arena *a, struct str key, struct str sealed,
                    struct str *secret, struct err *e);

background_scan_fn credentials_scan; /* seals those from before an upgrade */

#endif
