/* Who is calling, and may they do this? For every API. Nothing blocks.
 *
 * A listener verifies its own kind of proof (a signature, a certificate, a token) and then calls
 * api_authenticate(). The account itself may do everything; a user needs api_authorize(). */
#ifndef API_AUTH_ACCESS_H
#define API_AUTH_ACCESS_H

#include "api/api.h"
#include "model/account/rbac.h"

/* For the action column of a route table. A route without an action is closed to users. */
#define ANY_USER     "*"
#define EACH(action) "?" action /* the handler asks again for each object */

struct credential {
	struct str account; /* login */
	struct str user;    /* id or login. Empty: the key's owner, or without a key the account */
	struct str key;     /* MD5 fingerprint; empty if the proof does not rest on an SSH key */
	struct str roles;   /* names with commas; empty: the user's default roles */
	struct str act_as;  /* login of another account, as which an operator acts; or empty */
	bool reads_bill;    /* which a suspended account may */
};

/* The key that `c->key` names, here also by name or SHA256 fingerprint. A user's key has
 * `out->user`. Returns 1, 0 if there is none, or -1. */
int api_key_find(struct view_txn *t, struct arena *a, const struct credential *c,
                 struct account_key *out, struct err *e);

/* For a proof that names only the account to use and a key, as the original clients send it: if
 * that account lacks the key and an operator has it, `c` becomes the operator's, acting as it. */
int api_credential_resolve(struct view_txn *t, struct arena *a, struct credential *c,
                           struct err *e);

/* EACCES: no such account, user or key. EPERM: the account is disabled or suspended, the user is
 * not in one of `c->roles`, or api_act_as() refuses. */
int api_authenticate(struct view_txn *t, struct arena *a, const struct credential *c,
                     struct principal *out, struct err *e);
/* The one way to act as another account, which may be disabled or suspended. `p` gets the rights
 * of that account and loses an operator's. EPERM, and `p` stays as it is. */
int api_act_as(struct view_txn *t, struct arena *a, struct str login, struct principal *p,
               struct err *e);
/* The same by the connection's client certificate. EACCES. */
int by_certificate(struct req *r, bool for_metrics, struct principal *p, struct err *e);
struct credential credential_of(const struct principal *p); /* without its roles */
/* For long requests: fails once the caller's key, user or account is gone. */
int api_reauthenticate(struct req *r, struct view_txn *t, struct err *e);

/* What the conditions of rules can ask about the request. It has no action or resource yet. */
struct policy_request api_policy_request(struct req *r);

/* `action` is in lower case. EPERM. */
int api_authorize(struct req *r, const char *action, const struct policy_resource *o,
                  struct err *e);

/* Role tags are stored as ids and shown as names. An unknown name is EINVAL. */
int api_role_ids(struct view_txn *t, struct arena *a, struct str account, const struct strs *names,
                 struct strs *ids, struct err *e);
int api_role_names(struct view_txn *t, struct arena *a, struct str account, const struct strs *ids,
                   struct strs *names, struct err *e);
struct strs api_active_role_ids(struct req *r); /* the tags of what the caller creates */

/* `kind` is KEY_USER, KEY_ROLE or KEY_POLICY; `ref` an id or a name (ENOENT). */
int rbac_read(struct view_txn *t, struct arena *a, const char *kind, struct str account,
              struct rbac_entries *out, struct err *e);
int rbac_find(struct view_txn *t, struct arena *a, const char *kind, struct str account,
              struct str ref, struct rbac_entry *out, struct err *e);

#endif
