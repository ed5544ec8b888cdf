/* What an account holds in the whole data center, against the limits that an operator gave it. Added up from its records, in any order.
 * Pure: the caller reads the state.
 *
 * A container counts from create until it is removed, as in the books of its node. Of disk, only images and volume_booked_bytes() are here. The nodes
 * measure the rest (model/node/disk_holding.h). */
#ifndef SCHED_LIMITS_H
#define SCHED_LIMITS_H

#include "base/map.h"
#include "model/account/account.h"

#define HOLDINGS_KINDS "Eciv"                         /* of keys (model/keys.h), in their order: endpoints of services, containers, images, volumes */
#define HOLDINGS_MEMORY_KINDS "c"                     /* those that hold memory */

struct holdings {                                     /* all 0 at first */
	int64_t    containers, addresses;
	__int128   memory, disk;                      /* bytes; a volume's size is the client's to say */
	struct map own;                               /* how many containers have each address */
	struct map layers;                            /* how often images have each */
};
void holdings_release(struct holdings *h);
#define auto_holdings __attribute__((cleanup(holdings_release))) struct holdings

/* One record of a kind above; only one that was added is removed. EBADMSG. */
int holdings_add(struct holdings *h, char kind, struct str record, struct err *e);
int holdings_remove(struct holdings *h, char kind, struct str record, struct err *e);
struct limits holdings_sum(const struct holdings *h); /* stops at INT64_MAX */

struct container;
int64_t limits_memory_of(const struct container *c);  /* its package's, unless it is firm and has given that back */

bool limits_any(const struct limits *l);

/* EPERM when a change from `before` to `after` takes more of something, and more than the limit. Who is above one that was lowered keeps
 * what he has. */
int limits_check(const struct account *a, const struct limits *before, const struct limits *after, struct err *e);

#endif
