#include "api/billing/bill.h"

#include "api/handler.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "store/billing/bill.h"

#include <errno.h>

/* A month closes when it is first read, not by a timer. So a clock that jumps ahead closes nothing
 * by itself, and nodes that were switched off for weeks can report that first. */
static int close_if_due(struct req *r, const struct bill_query *q, struct err *e)
{
	struct billing_close in = { month_of(q->period.to - 1).to };
	struct billing b = { 0 };

	if (in.open_day > first_open_day(q->now_ns) || who(r)->stale)
		return 0;
	if (api_get(r, STR(KEY_BILLING), billing_fields, &b, e) < 0)
		return -1;
	if (in.open_day <= b.open_day)
		return 0;
	return api_command(r, CMD_BILLING_CLOSE, billing_close_fields, &in, NULL, NULL, e);
}

int api_bill(struct req *r, const struct bill_request *in, struct bill *out, struct err *e)
{
	const struct principal *caller = who(r);
	struct bill_query q = {
		.login = caller->operator_ ? in->account : caller->login,
		.former_holders = caller->operator_,
		.now_ns = agreed_now_ns(),
	};
	auto_view t = { 0 };

	if (in->account.n && !str_eq(in->account, q.login))
		return err_set(e, EPERM,
		               "account %.*s is not an operator; it can read only its own bill",
		               STR_ARG(caller->login));
	if (account_is_id(q.login)) {
		q.id = q.login;
		q.login = STR_NONE;
	}
	if (period_parse(in->month, in->from, in->to, q.now_ns / NS_PER_DAY, &q.period, e) ||
	    close_if_due(r, &q, e) || api_view(r, &t, e))
		return -1;
	return bill_read(&t, &r->arena, &q, out, e);
}
