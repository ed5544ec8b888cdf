/* Bills and prices below /triton/v1. Tenants may read both. */
#include "admin/door/routes.h"

#include "api/billing/bill.h"
#include "billing/money.h"
#include "billing/statement.h"

#include <errno.h>

int admin_bill(struct req *r, struct err *e)
{
	struct bill_request in = {
		.account = req_query(r, "account"),
		.month = req_query(r, "month"),
		.from = req_query(r, "from"),
		.to = req_query(r, "to"),
	};
	struct buf *csv;
	struct bill out;

	if (api_bill(r, &in, &out, e))
		return -1;
	if (!req_query_bool(r, "csv"))
		return reply(r, 200, bill_fields, &out, e);
	bill_csv(&r->arena, &out, csv = reply_buf(r, BILL_CSV_MAX));
	if (!buf_ok(csv))
		return err_set(e, E2BIG, "the bill is too long; ask for one account at a time");
	return reply_text(r, 200, "text/csv; charset=utf-8", buf_as_str(csv), e);
}

int admin_prices(struct req *r, struct err *e)
{
	struct arena *a = &r->arena;
	struct price_histories all = { 0 };
	struct price_list out = { 0 };
	struct billing b = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || view_get(&t, a, STR(KEY_BILLING), billing_fields, &b, e) < 0 ||
	    view_list(&t, a, STR(KEY_PRICES "/"), price_history_fields, sizeof(*all.v), &all, e))
		return -1;
	view_end(&t);
	out.currency = currency_on(&b, INT64_MAX).code;
	for (const struct price_history *h = all.v; h < all.v + all.n; h++)
		for (size_t i = 0; i < h->prices.n; i++)
			ARENA_APPEND(a, &out.prices,
			             price_describe(a, h->package, &h->prices.v[i]));
	return reply(r, 200, price_list_fields, &out, e);
}

int admin_price_set(struct req *r, struct err *e)
{
	struct price_text in = { 0 }, out = { 0 };

	if (req_json(r, price_text_fields, &in, e) ||
	    api_command(r, CMD_BILLING_PRICE, price_text_fields, &in, price_text_fields, &out, e))
		return -1;
	return reply(r, 200, price_text_fields, &out, e);
}

int admin_currency_set(struct req *r, struct err *e)
{
	struct by_name in = { req_query(r, "code") };

	if (api_command(r, CMD_BILLING_CURRENCY, by_name_fields, &in, NULL, NULL, e))
		return -1;
	return admin_prices(r, e);
}
