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

#endif
