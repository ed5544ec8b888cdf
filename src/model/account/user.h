/* The bodies of /triton/v1/users. The records behind them are in model/account/rbac.h. */
#ifndef MODEL_USER_H
#define MODEL_USER_H

#include "codec/field.h"

struct user_request {
	struct str name, role;
	struct str key;    /* the text of a public key file */
	struct strs hosts; /* the names at the door to which the role is limited */
};
extern const struct field user_request_fields[];

/* Of the program that a node hands out (cloud/client.h), as `uname -s` and `uname -m` say it. */
#ifdef __aarch64__
#define CLIENT_PLATFORM "Linux-aarch64"
#else
#define CLIENT_PLATFORM "Linux-x86_64"
#endif

struct user_summary {
	struct str name, id, account;
	struct strs roles, hosts;
	struct strs keys;       /* SHA256 fingerprints */
	struct strs added_keys; /* only of a removed user: those that it had given the account */
	struct field_time created;
	struct str cloudapi, ca_fingerprint; /* only of a new user, for `triton setup` */
	struct str client;                   /* the same: the node's CLIENT_PLATFORM */
};
extern const struct field user_summary_fields[];
DEFINE_LIST(user_summaries, struct user_summary);

#endif
