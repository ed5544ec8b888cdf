/* Prices, amounts and currencies, in integers only. An amount counts the currency's minor unit. */
#ifndef BILLING_MONEY_H
#define BILLING_MONEY_H

#include "model/billing/billing.h"

/* A decimal with at most nine digits before the point and six after it. EINVAL. */
int price_parse(struct str text, int64_t *price, struct err *e);
/* The same for the price of a GiB-hour, which must leave room for the largest package. */
int price_parse_per_gib(struct str text, int64_t *price, struct err *e);
int64_t price_of_memory(int64_t per_gib, int64_t bytes); /* rounds half up */
struct str price_format(struct arena *a, int64_t price);
struct price_text price_describe(struct arena *a, struct str package, const struct price *p);

/* The price in force on that day, or NULL. `h` may be NULL. */
const struct price *price_on(const struct price_history *h, int64_t day);

/* Rounds half up. False on overflow. */
bool amount_of(int64_t minutes, int64_t price, int64_t decimals, int64_t *amount);
struct str amount_format(struct arena *a, int64_t amount, int64_t decimals);

/* Sets the code and the decimals. EINVAL unless `code` is three capital letters. */
int currency_parse(struct str code, struct currency *out, struct err *e);

/* If none was set by that day, the code is empty and there are two decimals. */
struct currency currency_on(const struct billing *b, int64_t day);

#endif
