/* Adds up charges and prices them. A line is one item at one price within one month, so the bill
 * of several months equals the sum of their bills. Pure. */
#ifndef BILLING_STATEMENT_H
#define BILLING_STATEMENT_H

#include "base/map.h"
#include "billing/calendar.h"
#include "model/billing/billing.h"

DEFINE_LIST(price_histories, struct price_history);

struct statement {
	struct arena *a;
	struct period period;
	struct billing billing;
	struct price_histories prices;
	struct map sums; /* by item; starts zeroed, like `keys` */
	struct strs keys;
};

/* Takes the part of the charge that lies in the period. Keeps no pointer into it. */
void statement_add(struct statement *s, const struct charge *c);

/* EINVAL if an amount overflows, or if the period has prices in two currencies. */
int statement_finish(struct statement *s, struct bill *out, struct err *e);
void statement_release(struct statement *s);

#endif
