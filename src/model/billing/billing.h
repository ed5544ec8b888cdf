/* The records and messages of billing (docs/operating/billing.md). A day is a count of UTC days
 * since 1970. A price is in millionths of the currency's unit per hour. */
#ifndef MODEL_BILLING_H
#define MODEL_BILLING_H

#include "base/buf.h"
#include "codec/field.h"

#define KEY_TALLY   "bill/tally"  /* /<container id> */
#define KEY_CHARGE  "bill/charge" /* /<login>/<last day>/<first day>/<id>/<package>/<kind> */
#define KEY_PRICES  "bill/prices" /* /<package> */
#define KEY_BILLING "bill/settings"

/* In place of a package, which cannot have this name. Its minutes are GiB-minutes. */
#define STORAGE_PACKAGE "manta:GiB"

/* Who pays, and for what. The id tells apart accounts that had the same login. */
struct bill_item {
	struct str account, account_id, package;
	bool running;
};

/* How far one container has been charged. */
struct tally {
	struct bill_item item;
	struct str node;
	struct field_time run; /* the start of its last run, by the node's clock */
	int64_t shift_ns;      /* added to the node's times of that run */
	struct field_time changed, paid_until;
	struct str unknown;
};

/* So many minutes on each day from the first to the last. */
struct charge {
	struct bill_item item;
	int64_t first_day, last_day, minutes;
	struct str unknown;
};

struct price {
	int64_t from_day, running, stopped;
};

struct price_history {
	struct str package;
	LIST_OF(struct price) prices; /* oldest first */
	struct str unknown;
};

struct currency {
	int64_t from_day;
	struct str code;
	int64_t decimals;
};

/* A time for which a node's containers are not charged. */
struct outage {
	struct str node;
	struct field_time from, to;
	int64_t unreported_ns; /* by which it may have begun earlier */
};

struct billing {
	int64_t open_day;                    /* the bills of earlier days are final */
	LIST_OF(struct currency) currencies; /* oldest first */
	/* of nodes that were lost when a month closed; oldest first */
	LIST_OF(struct outage) outages;
	struct str unknown;
};

extern const struct field tally_fields[], charge_fields[], price_history_fields[], billing_fields[];

/* In messages, money and days are text: "0.026", "2026-11-01". */

struct price_text {
	struct str package, from, running, stopped;
};

struct price_list {
	struct str currency;
	LIST_OF(struct price_text) prices;
};

struct billing_close {
	int64_t open_day;
};

struct bill_line {
	struct str account, account_id, package, kind, from, to;
	int64_t minutes;
	struct str price, amount; /* `price` is empty if the package had none */
};

struct bill {
	struct str from, to, currency, total; /* `to` is not included */
	bool closed;
	LIST_OF(struct bill_line) lines;
};

extern const struct field price_text_fields[], price_list_fields[], billing_close_fields[],
	bill_fields[];

#define BILL_CSV_MAX (256 << 20)
void bill_csv(struct arena *a, const struct bill *b, struct buf *out);

#endif
