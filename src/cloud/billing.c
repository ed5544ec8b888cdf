/* What the account has used and owes. */
#include "cloud/machine.h"

#include "admin/admin.h"
#include "api/bill.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "billing/calendar.h"

#define MONTHS_LISTED 12

struct summary {
	struct str month, total, currency;
	bool closed;
};

static const struct field summary_fields[] = {
	FIELD(0, summary, month, "month", 0),
	FIELD(0, summary, total, "total", 0),
	FIELD(0, summary, currency, "currency", 0),
	FIELD(0, summary, closed, "closed", 0),
	FIELD_END,
};

static int bill_of(struct req *r, struct str month, struct bill *out, struct err *e)
{
	return api_bill(r, &(struct bill_request){ .account = who(r)->login, .month = month }, out,
	                e);
}

int cloud_statement_list(struct req *r, struct err *e)
{
	int64_t day = agreed_now_ns() / NS_PER_DAY;
	struct summary v[MONTHS_LISTED];
	size_t n = 0;

	do {
		struct str month = str_head(day_format(&r->arena, day), strlen("YYYY-MM"));
		struct bill bill;

		if (bill_of(r, month, &bill, e))
			return -1;
		v[n++] = (struct summary){ month, bill.total, bill.currency, bill.closed };
		day = month_of(day).from - 1;
	} while (n < MONTHS_LISTED && day >= cloud_caller(r)->created.ns / NS_PER_DAY);
	return cloud_reply_list(r, summary_fields, v, n, sizeof *v, e);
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

	/* Totals are kept by login, which an earlier account may have had. */
	if (usage_read(r, who(r)->login, cloud_caller(r)->created.ns, &usage, e))
		return -1;
	return cloud_reply_object(r, usage_answer_fields, &usage, e);
}
