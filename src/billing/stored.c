#include "billing/stored.h"

#include "base/clock.h"
#include "model/account/account.h"

#define DAY_S      86400
#define GIB_MINUTE (INT64_C(60) << 20) /* in KiB-seconds */

bool stored_is_billed(struct str login)
{
	return !str_is(login, EXPENDABLE_LOGIN) && !str_is(login, OPERATOR_ACCOUNT);
}

static void add(struct stored_charges *out, struct bill_item item, int64_t first_day,
                int64_t last_day, int64_t kib_seconds)
{
	if (kib_seconds > 0 && first_day <= last_day)
		out->v[out->n++] = (struct charge){
			.item = item,
			.first_day = first_day,
			.last_day = last_day,
			.minutes = (kib_seconds + GIB_MINUTE - 1) / GIB_MINUTE,
		};
}

struct stored_charges stored_accrue(struct object_usage *u, struct str login, int64_t now_ns,
                                    bool settle)
{
	struct bill_item item = {
		.account = login,
		.account_id = u->account_id,
		.package = STR(STORAGE_PACKAGE),
		.running = true,
	};
	int64_t now = now_ns / NS_PER_SECOND > u->since_s ? now_ns / NS_PER_SECOND : u->since_s;
	int64_t kib = (u->bytes + 1023) / 1024, day = u->since_s / DAY_S, today = now / DAY_S;
	struct stored_charges out = { 0 };

	if (day < today) {
		add(&out, item, day, day, u->kib_seconds + kib * (DAY_S - u->since_s % DAY_S));
		add(&out, item, day + 1, today - 1, kib * DAY_S);
		u->kib_seconds = 0;
		u->since_s = today * DAY_S;
	}
	u->kib_seconds += kib * (now - u->since_s);
	u->since_s = now;
	if (settle) {
		add(&out, item, today, today, u->kib_seconds);
		u->kib_seconds = 0;
	}
	return out;
}
