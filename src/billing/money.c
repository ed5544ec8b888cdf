#include "billing/money.h"

#include "billing/calendar.h"

#include <errno.h>

#define PRICE_PER_GIB_END 15000 /* a package of 64 TiB then has nine digits */

#define PRICE_DIGITS   9
#define PRICE_DECIMALS 6

static int64_t power_of_ten(int64_t exponent)
{
	int64_t n = 1;

	while (exponent-- > 0)
		n *= 10;
	return n;
}

static bool append_digits(struct str digits, int64_t *n)
{
	for (size_t i = 0; i < digits.n; i++) {
		if (digits.p[i] < '0' || digits.p[i] > '9')
			return false;
		*n = *n * 10 + (digits.p[i] - '0');
	}
	return true;
}

int price_parse(struct str text, int64_t *price, struct err *e)
{
	struct str whole, fraction;

	*price = 0;
	str_cut(text, '.', &whole, &fraction);
	if (whole.n + fraction.n == 0 || whole.n > PRICE_DIGITS || fraction.n > PRICE_DECIMALS ||
	    !append_digits(whole, price) || !append_digits(fraction, price))
		return err_set(
			e, EINVAL,
			"\"%.*s\" is not a price; write it like 0.026, with at most %d digits "
			"before the point and %d after it",
			STR_ARG(str_head(text, 40)), PRICE_DIGITS, PRICE_DECIMALS);
	*price *= power_of_ten(PRICE_DECIMALS - (int64_t)fraction.n);
	return 0;
}

struct str amount_format(struct arena *a, int64_t amount, int64_t decimals)
{
	long long unit = power_of_ten(decimals);

	if (!decimals)
		return arena_printf(a, "%lld", (long long)amount);
	return arena_printf(a, "%lld.%0*lld", amount / unit, (int)decimals, amount % unit);
}

int price_parse_per_gib(struct str text, int64_t *price, struct err *e)
{
	if (price_parse(text, price, e))
		return -1;
	if (*price >= PRICE_PER_GIB_END * INT64_C(1000000))
		return err_set(e, EINVAL, "the price of a GiB-hour must be below %d",
		               PRICE_PER_GIB_END);
	return 0;
}

int64_t price_of_memory(int64_t per_gib, int64_t bytes)
{
	return (int64_t)(((__int128)per_gib * bytes + (1 << 29)) >> 30);
}

struct str price_format(struct arena *a, int64_t price)
{
	int64_t decimals = PRICE_DECIMALS;

	for (; decimals && price % 10 == 0; decimals--)
		price /= 10;
	return amount_format(a, price, decimals);
}

struct price_text price_describe(struct arena *a, struct str package, const struct price *p)
{
	return (struct price_text){
		.package = package,
		.from = day_format(a, p->from_day),
		.running = price_format(a, p->running),
		.stopped = price_format(a, p->stopped),
	};
}

const struct price *price_on(const struct price_history *h, int64_t day)
{
	for (size_t i = h ? h->prices.n : 0; i-- > 0;)
		if (h->prices.v[i].from_day <= day)
			return &h->prices.v[i];
	return NULL;
}

bool amount_of(int64_t minutes, int64_t price, int64_t decimals, int64_t *amount)
{
	int64_t divisor = 60 * power_of_ten(PRICE_DECIMALS - decimals);
	__int128 rounded = ((__int128)minutes * price + divisor / 2) / divisor;

	*amount = (int64_t)rounded;
	return rounded <= INT64_MAX;
}

int currency_parse(struct str code, struct currency *out, struct err *e)
{
	static const struct {
		int decimals;
		const char *codes;
	} exceptions[] = {
		/* ISO 4217 */
		{ 0, "BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX UYI VND VUV XAF XOF XPF" },
		{ 3, "BHD IQD JOD KWD LYD OMR TND" },
		{ 4, "CLF UYW" },
	};
	bool valid = code.n == 3;

	for (size_t i = 0; valid && i < code.n; i++)
		valid = code.p[i] >= 'A' && code.p[i] <= 'Z';
	if (!valid)
		return err_set(e, EINVAL,
		               "\"%.*s\" is not a currency; write three letters, like EUR",
		               STR_ARG(str_head(code, 40)));
	out->code = code;
	out->decimals = 2;
	for (size_t i = 0; i < sizeof(exceptions) / sizeof(exceptions[0]); i++)
		if (str_find_str(str_of(exceptions[i].codes), code) >= 0)
			out->decimals = exceptions[i].decimals;
	return 0;
}

struct currency currency_on(const struct billing *b, int64_t day)
{
	for (size_t i = b->currencies.n; i-- > 0;)
		if (b->currencies.v[i].from_day <= day)
			return b->currencies.v[i];
	return (struct currency){ .decimals = 2 };
}
