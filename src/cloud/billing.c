/* What the account has used and owes. */
#include "cloud/machine.h"

#include "admin/admin.h"
#include "api/billing/bill.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "billing/calendar.h"
#include "codec/json_format.h"

#define MONTHS_LISTED 12

static int bill_of(struct req *r, struct str month, struct bill *out, struct err *e)
{
	return api_bill(r, &(struct bill_request){ .account = who(r)->login, .month = month }, out,
	                e);
}

int cloud_statement_list(struct req *r, struct err *e)
{
	int64_t day = agreed_now_ns() / NS_PER_DAY;
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	int n = 0;

	do {
		struct str month = str_head(day_format(&r->arena, day), strlen("YYYY-MM"));
		struct bill bill;

		if (bill_of(r, month, &bill, e))
			return -1;
		json_printf(json_array_next(b),
		            "{'month':'%.*s','total':'%.*s','currency':'%.*s','closed':%s}",
		            STR_ARG(month), STR_ARG(bill.total), STR_ARG(bill.currency),
		            JSON_BOOL_ARG(bill.closed));
		day = month_of(day).from - 1;
	} while (++n < MONTHS_LISTED && day >= cloud_caller(r)->created.ns / NS_PER_DAY);
	return cloud_reply_buf(r, 200, json_array_end(b), e);
}

int cloud_statement_get(struct req *r, struct err *e)
{
	struct bill bill;

	if (bill_of(r, req_var(r, "month"), &bill, e))
		return -1;
	return cloud_reply_object(r, bill_fields, &bill, e);
}

int cloud_usage(struct req *r, struct err *e)
{
	struct usage_answer usage;

	if (usage_read(r, who(r)->login, cloud_caller(r)->created.ns, &usage, e))
		return -1;
	return cloud_reply_object(r, usage_answer_fields, &usage, e);
}
