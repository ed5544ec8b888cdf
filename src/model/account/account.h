/* Accounts (tenants) and their SSH keys. Plain data: structs, field
 * tables, checks. Nothing blocks; what a function returns lives in the arena it was given. */
#ifndef MODEL_ACCOUNT_H
#define MODEL_ACCOUNT_H

#include "codec/field.h"

#define OPERATOR_ACCOUNT "operator"                   /* who root is on the local socket; made at bootstrap */

struct limits { int64_t containers, memory, disk, addresses, storage, objects; };  /* memory, disk, storage: bytes */
extern const struct field limits_fields[];

struct account {
	struct str login;
	bool       operator_;                         /* may use host-level powers (design.md section 5) */
	bool       disabled;                          /* keys are refused, containers keep running */
	bool       suspended;                         /* keys are refused, and nothing runs (model/account/suspension.h) */
	bool       usage_by_id;                       /* all its containers carry its id, so usage without an id is a former account's */
	bool       net_admin, nesting, overcommit, unfiltered; /* grants (model/account/grant.h) */
	bool       own_localhost;                     /* unless it is unfiltered, no request for it goes to a node's loopback; false in one of an earlier release */
	struct field_time created;
	struct field_time updated;                    /* of the next two; 0: never */
	struct pairs contact;                         /* CloudAPI's email, companyName... */
	struct str default_network;                   /* id; "bridge" counts when it is empty or gone */
	struct str id;                                /* a UUID, what the original calls account id */
	struct str invitation;                        /* the id of the one that made it, if any */
	struct str group, former_group;               /* model/node/group.h */
	struct limits limits;                         /* in the whole data center (sched/limits.h); 0: none */
	struct str unknown;
};
extern const struct field account_fields[];

/* Whether its keys work, and its public objects are served. */
static inline bool account_is_open(const struct account *a)
{
	return !a->disabled && !a->suspended;
}

struct account_key {
	struct str account;                           /* login */
	struct str name;                              /* the key line's comment, or the fingerprint */
	struct str fingerprint;                       /* MD5 as "aa:bb:..": the key id of http-signature */
	struct str sha256;                            /* "SHA256:..." as ssh-keygen prints it */
	struct str line;                              /* "ssh-rsa AAAA..." without comment */
	struct str text;                              /* as sent to CloudAPI */
	bool       self_service;                      /* from the account itself. It may be anybody's key, so it counts only with the login */
	struct str user;                              /* id, if it is a user's key (model/account/rbac.h) */
	struct str added_by;                          /* id of the user who has added it, with whom it goes */
	struct field_time created;
	struct str unknown;
};
extern const struct field account_key_fields[];

/* Lower-case letters, digits, '.', '_', '-', starting with a letter, 2 to 32 bytes. Errors: EINVAL. */
int account_login_check(struct str login, struct err *e);
bool account_is_id(struct str text);                  /* a UUID, which is too long for a login */

#endif
