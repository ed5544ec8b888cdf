#include "model/billing/billing.h"

#include "codec/csv.h"

static const struct field bill_item_fields[] = {
	FIELD(1, bill_item, account, "account", 0),
	FIELD(2, bill_item, account_id, "account_id", 0),
	FIELD(3, bill_item, package, "package", 0),
	FIELD(4, bill_item, running, "running", 0),
	FIELD_END,
};

const struct field tally_fields[] = {
	FIELD_OBJ(1, tally, item, "item", 0, bill_item_fields),
	FIELD(2, tally, node, "node", 0),
	FIELD(3, tally, run, "run", 0),
	FIELD(4, tally, shift_ns, "shift_ns", 0),
	FIELD(5, tally, changed, "changed", 0),
	FIELD(6, tally, paid_until, "paid_until", 0),
	FIELD_KEEP_UNKNOWN(tally, unknown),
	FIELD_END,
};

const struct field charge_fields[] = {
	FIELD_OBJ(1, charge, item, "item", 0, bill_item_fields),
	FIELD(2, charge, first_day, "first_day", 0),
	FIELD(3, charge, last_day, "last_day", 0),
	FIELD(4, charge, minutes, "minutes", 0),
	FIELD_KEEP_UNKNOWN(charge, unknown),
	FIELD_END,
};

static const struct field price_fields[] = {
	FIELD(1, price, from_day, "from_day", 0),
	FIELD(2, price, running, "running", 0),
	FIELD(3, price, stopped, "stopped", 0),
	FIELD_END,
};

const struct field price_history_fields[] = {
	FIELD(1, price_history, package, "package", 0),
	FIELD_LIST(2, price_history, prices, "prices", 0, price_fields, struct price),
	FIELD_KEEP_UNKNOWN(price_history, unknown),
	FIELD_END,
};

static const struct field currency_fields[] = {
	FIELD(1, currency, from_day, "from_day", 0),
	FIELD(2, currency, code, "code", 0),
	FIELD(3, currency, decimals, "decimals", 0),
	FIELD_END,
};

static const struct field outage_fields[] = {
	FIELD(1, outage, node, "node", 0),
	FIELD(2, outage, from, "from", 0),
	FIELD(3, outage, to, "to", 0),
	FIELD(4, outage, unreported_ns, "unreported_ns", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field billing_fields[] = {
	FIELD(1, billing, open_day, "open_day", 0),
	FIELD_LIST(2, billing, currencies, "currencies", 0, currency_fields, struct currency),
	FIELD_LIST(3, billing, outages, "outages", 0, outage_fields, struct outage),
	FIELD_KEEP_UNKNOWN(billing, unknown),
	FIELD_END,
};

const struct field price_text_fields[] = {
	FIELD(1, price_text, package, "package", 0),
	FIELD(2, price_text, from, "from", 0),
	FIELD(3, price_text, running, "running", 0),
	FIELD(4, price_text, stopped, "stopped", 0),
	FIELD_END,
};

const struct field price_list_fields[] = {
	FIELD(1, price_list, currency, "currency", 0),
	FIELD_LIST(2, price_list, prices, "prices", 0, price_text_fields, struct price_text),
	FIELD_END,
};

const struct field billing_close_fields[] = {
	FIELD(1, billing_close, open_day, "open_day", 0),
	FIELD_END,
};

static const struct field bill_line_fields[] = {
	FIELD(1, bill_line, account, "account", 0),
	FIELD(2, bill_line, account_id, "account_id", 0),
	FIELD(3, bill_line, package, "package", 0),
	FIELD(4, bill_line, kind, "kind", 0),
	FIELD(5, bill_line, from, "from", 0),
	FIELD(6, bill_line, to, "to", 0),
	FIELD(7, bill_line, minutes, "minutes", 0),
	FIELD(8, bill_line, price, "price_per_hour", FIELD_NULL_EMPTY),
	FIELD(9, bill_line, amount, "amount", 0),
	FIELD_END,
};

const struct field bill_fields[] = {
	FIELD(1, bill, from, "from", 0),
	FIELD(2, bill, to, "to", 0),
	FIELD(3, bill, closed, "closed", 0),
	FIELD(4, bill, currency, "currency", 0),
	FIELD_LIST(5, bill, lines, "lines", 0, bill_line_fields, struct bill_line),
	FIELD(6, bill, total, "total", 0),
	FIELD_END,
};

void bill_csv(struct arena *a, const struct bill *b, struct buf *out)
{
	buf_puts(out, "account,package,kind,from,to,minutes,price_per_hour,amount,currency,"
	              "account_id\n");
	for (size_t i = 0; i < b->lines.n; i++) {
		const struct bill_line *l = &b->lines.v[i];
		struct str minutes = arena_printf(a, "%lld", (long long)l->minutes);
		struct str cells[] = {
			l->account, l->package, l->kind,   l->from,     l->to,
			minutes,    l->price,   l->amount, b->currency, l->account_id
		};

		csv_row(out, cells, sizeof(cells) / sizeof(cells[0]));
	}
}
