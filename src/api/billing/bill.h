/* Bills, for every API. */
#ifndef API_BILL_H
#define API_BILL_H

#include "api/api.h"
#include "model/billing/billing.h"

/* As the client wrote it; see period_parse(). */
struct bill_request {
	struct str account, month, from, to;
};

/* Without an account, an operator gets all accounts and a tenant its own. EPERM if a tenant names
 * another. Blocks if the period has a month that is due to close. */
int api_bill(struct req *r, const struct bill_request *in, struct bill *out, struct err *e);

#endif
