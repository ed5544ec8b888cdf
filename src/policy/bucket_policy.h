/* The policy of an S3 bucket: the part of Amazon's language that docs/data/s3.md lists.
 * Whatever else a document uses is rejected by name, since a skipped condition would let somebody
 * in. Pure.
 */
#ifndef POLICY_BUCKET_POLICY_H
#define POLICY_BUCKET_POLICY_H

#include "base/arena.h"
#include "base/err.h"

#define BUCKET_POLICY_MAX (20 << 10)

struct bucket_statement;

struct bucket_policy {
	struct bucket_statement *v;
	size_t n;
	struct strs principals; /* all but "*", as they are written */
	struct pairs ids;       /* from those to an account's or a user's id; the caller sets it */
};

struct bucket_request {
	struct str account_id, user_id; /* empty without a key; for the account itself */
	struct str permission;          /* "GetObject" */
	struct str resource;            /* BUCKET or BUCKET/KEY */
	struct pairs facts;             /* condition keys, in any case, and their values */
};

/* In rising precedence. */
enum bucket_verdict {
	BUCKET_SILENT,
	BUCKET_ALLOWS_ACCOUNT, /* to which the caller belongs; its own rules decide for its users */
	BUCKET_ALLOWS,
	BUCKET_DENIES,
};

int bucket_policy_parse(struct arena *a, struct str json, struct str bucket,
                        struct bucket_policy *out, struct err *e); /* EINVAL */
enum bucket_verdict bucket_policy_judge(const struct bucket_policy *p,
                                        const struct bucket_request *q);
/* Does it allow anything to "*", other than from listed addresses? */
bool bucket_policy_is_public(const struct bucket_policy *p);
bool bucket_policy_allows_anyone(const struct bucket_policy *p); /* also from those */
/* Does a statement allow this permission, to whomever and on whichever key? */
bool bucket_policy_gives(const struct bucket_policy *p, struct str permission);

/* Splits one of `principals`. `account` is a login or an id; `user` may be empty. */
bool bucket_principal_parse(struct str text, struct str *account, struct str *user);

/* --- within policy/ (bucket_condition.c) --- */

struct bucket_condition {
	const struct bucket_operator *op;
	bool if_exists;
	struct str key;
	struct strs values;
};

/* Completes a condition that has its key and values. EINVAL. */
int bucket_condition_init(struct bucket_condition *c, struct str operator_, struct err *e);
bool bucket_condition_holds(const struct bucket_condition *c, const struct pairs *facts);
bool bucket_condition_limits_address(const struct bucket_condition *c);

#endif
