/* Stored bytes as charges. A charge's minutes are GiB-minutes, rounded up for each day. Pure. */
#ifndef BILLING_STORED_H
#define BILLING_STORED_H

#include "model/billing/billing.h"
#include "model/object/object.h"

struct stored_charges {
	struct charge v[3];
	size_t n;
};

/* False for what the data center stores: default snapshots, and the objects of the built-in
 * account, which has the logs of the door and of the backups. */
bool stored_is_billed(struct str login);

/* Brings `u` up to `now_ns` and returns the charges of the days that have ended since. With
 * `settle`, also that of the current day. */
struct stored_charges stored_accrue(struct object_usage *u, struct str login, int64_t now_ns,
                                    bool settle);

#endif
