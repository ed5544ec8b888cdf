/* Bills and prices below /triton/v1. Tenants may read both. */
#ifndef ADMIN_BILLING_H
#define ADMIN_BILLING_H

#include "api/api.h"

endpoint_fn admin_bill, admin_prices, admin_price_set, admin_currency_set;

#endif
