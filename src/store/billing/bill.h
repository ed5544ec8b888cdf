/* Reads a bill: the stored charges, and what containers have run up since their last change. */
#ifndef STORE_BILL_H
#define STORE_BILL_H

#include "billing/calendar.h"
#include "model/billing/billing.h"
#include "store/view.h"

struct bill_query {
	struct str login;    /* the account that has it now; empty: all accounts */
	bool former_holders; /* if none has, the removed ones that had it */
	struct period period;
	int64_t now_ns;
	struct str id; /* without a login: only this account, which may be removed */
};

/* ENOENT if the login has neither an account nor charges; also see statement_finish(). */
int bill_read(struct view_txn *t, struct arena *a, const struct bill_query *q, struct bill *out,
              struct err *e);

#endif
