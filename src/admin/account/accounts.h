/* What an operator sees of the accounts, and does to stop one. */
#ifndef ADMIN_ACCOUNTS_H
#define ADMIN_ACCOUNTS_H

#include "api/api.h"

/* The account {login} of the path. ENOENT. */
int admin_account_of(struct req *r, struct view_txn *t, struct account *out, struct err *e);

/* --- suspension.c --- */

endpoint_fn admin_account_suspend, admin_account_resume;

/* --- address_uses.c --- */

endpoint_fn admin_address_uses;

struct limits_request;
/* What is not said stays as it is in `out`. EINVAL. */
int admin_limits_read(const struct limits_request *q, struct limits *out, struct err *e);

/* The caller's own login if `login` is that or "my". EPERM if it is another and the caller is no
 * operator. */
int admin_own_or_operator(struct req *r, struct str *login, struct err *e);

/* invitations.c */
endpoint_fn admin_invitations, admin_invitation_add, admin_invitation_revoke;

endpoint_fn admin_own_limits; /* the caller's limits, and what it holds of each */

#endif
