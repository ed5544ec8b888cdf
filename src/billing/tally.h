/* Turns a container's changes of state into billed minutes. Running at a moment after `paid_until`
 * buys the next 60 seconds; stopped time counts in whole minutes only. Pure: the leader stores the
 * charges (store/billing/ledger.h), and a reader works out those since the last change for itself.
 */
#ifndef BILLING_TALLY_H
#define BILLING_TALLY_H

#include "model/billing/billing.h"
#include "model/container/container.h"

struct accrual {
	struct arena *a;
	const struct billing *billing;
	struct outage lost; /* the present outage of the tally's node, or zero */
	int64_t now_ns;
	LIST_OF(struct charge) charges; /* the result */
};

/* No change takes effect before this time. That is what keeps closed months final. */
int64_t tally_earliest_ns(const struct billing *b);

/* For a container that has no tally: nothing is paid since its last start or exit. */
struct tally tally_of(const struct container *c, struct str account_id);

/* Whether the container has changed in no way that matters to its bill. */
bool tally_is_current(const struct tally *t, const struct container *c);
void tally_update(struct tally *t, const struct container *c, struct accrual *x);

/* Ends the run at `last_seen_ns`, by the node's clock. The time from then until now is free. */
void tally_interrupt(struct tally *t, int64_t last_seen_ns, struct accrual *x);

/* Charges everything up to now. */
void tally_settle(struct tally *t, struct accrual *x);

#endif
