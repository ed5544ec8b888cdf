/* Login links and sessions of the portal. Both are a secret "<account>.<64 hex digits>" whose
 * SHA-256 names a record, session/<account>/<hash>. */
#ifndef MODEL_SESSION_H
#define MODEL_SESSION_H

#include "codec/field.h"

#define KEY_SESSION      "session"
#define SESSION_DIGITS   64
#define SESSION_SECONDS  (12 * 3600)
#define LINK_SECONDS     60
#define LINK_SECONDS_MAX 600
#define SESSIONS_PER_KEY 16  /* links included; a further one replaces the first to expire */
#define SESSIONS_MAX     512 /* of an account */

/* These return a part of their argument, which is empty if that is malformed. */
struct str session_secret_account(struct str secret);
struct str session_protocol_token(struct str protocols); /* "triton, token.TOKEN" */

struct portal_session {
	struct str key;              /* MD5 fingerprint of the SSH key; empty: root on a node */
	struct field_time key_added; /* a key that is removed and added again revives nothing */
	struct field_time created, expires;
	bool is_link;
};
extern const struct field portal_session_fields[];

struct session_change {
	struct str link, token; /* hashes */
	struct str key;
	struct field_time key_added;
	int64_t seconds;
};
extern const struct field session_change_fields[];

struct portal_link {
	struct str url, account, certificate; /* the fingerprint that a browser shows */
	int64_t seconds;
};
extern const struct field portal_link_fields[];

#endif
