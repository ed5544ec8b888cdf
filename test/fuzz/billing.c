/* Prices, days, months and currencies: what is parsed survives formatting and parsing again. */
#include "billing/calendar.h"
#include "billing/money.h"

#include <stdlib.h>

#define TODAY 20785

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct str text = str_make(data, size);
	auto_arena a = ARENA_INIT;
	struct currency currency;
	struct period p;
	int64_t n, again;
	struct err e;

	if (!price_parse(text, &n, &e) &&
	    (price_parse(price_format(&a, n), &again, &e) || n != again))
		abort();
	if (!day_parse(text, TODAY, &n, &e) &&
	    (day_parse(day_format(&a, n), 0, &again, &e) || n != again))
		abort();
	if (!period_parse(text, STR_NONE, STR_NONE, TODAY, &p, &e) &&
	    (p.to - p.from < 28 || p.to - p.from > 31))
		abort();
	if (!currency_parse(text, &currency, &e) && !str_is_name(currency.code, 3, 3))
		abort();
	return 0;
}
