/* The settings of a data center that hosts strangers (docs/operating/tenants.md). Each follows the
 * switch `on` until an operator states it, and holds without the switch from then on. Pure. */
#ifndef MODEL_TENANCY_H
#define MODEL_TENANCY_H

#include "model/account/account.h"
#include "model/image/image.h"

#define KEY_TENANCY "m/tenancy" /* absent until one of them is set */

#define LIMIT_LIFTED (-1)

struct tenancy {
	bool on;
	struct limits limits;      /* of new accounts; 0: not stated; or LIMIT_LIFTED */
	struct str block_outgoing; /* model/network/outgoing.h; "": not stated */
	struct str public_only;    /* "on", "off" or "": see tenancy_is_public_only() */
	struct str price;          /* of a GiB-hour, for every new package; "": none */
	struct str emulated_vms;   /* "on", "off" or "": see tenancy_allows_emulation() */
	struct field_time
		private_closed; /* when an upgrade closed the private ranges; 0: none has */
	struct str unknown;
};
extern const struct field tenancy_fields[];

/* What block-outgoing is in effect. */
struct str tenancy_block(const struct tenancy *t);
/* Whether the requests that a node makes for a tenant, such as pulls, go only to public addresses.
 */
bool tenancy_is_public_only(const struct tenancy *t);
/* Neither of those two holds for this account. */
bool account_is_unfiltered(const struct account *a);

/* An emulator is no barrier, so an emulated VM is only as isolated as a container. */
bool tenancy_allows_emulation(const struct tenancy *t);
/* EPERM if `c` is an emulated VM that may not run. `records` is the data center's format. */
int tenancy_check_vm(const struct tenancy *t, int64_t records, const struct container *c,
                     struct err *e);

/* In `change`, 0 lifts a limit and a negative one stays as it is, as in struct account_limit. */
void tenancy_limits_change(struct tenancy *t, const struct limits *change);
/* Replaces the negative ones of `limits` by those of a new account. */
void tenancy_limits_fill(const struct tenancy *t, const struct nodes *nodes, struct limits *limits);
#define LIMITS_UNSTATED ((struct limits){ -1, -1, -1, -1, -1, -1 })

#endif
