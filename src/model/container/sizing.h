/* From what a client asks for to what its container gets. Pure.
 *
 * The record's `resources` are always a package, lowered by the client's options. They are what is
 * billed and what counts against the account's limits. Without the grant overcommit they are also
 * what is reserved and enforced. With it, only a stated reservation is reserved, stated options
 * hold beyond the package, and a container without a memory limit borrows what its node offers. */
#ifndef MODEL_SIZING_H
#define MODEL_SIZING_H

#include "model/account/account.h"
#include "model/billing/package.h"
#include "model/container/container.h"

#define FIRM_DEFAULT_MAX (INT64_C(1) << 30) /* bytes, as PACKAGE_DEFAULT has */

struct node_offer {
	int64_t memory, pids; /* the most that one container may have; 0: not known */
};

/* `out` may be a part of `c`. EINVAL: no package fits. */
int sizing_resources(struct arena *a, const struct packages *all, const struct container *c,
                     struct resources *out, struct err *e);

/* Notes in c->booking whether the grant applies. It never does to a VM or the door. */
void sizing_follow_grant(struct container *c, const struct account *owner);

/* It reserves its whole package while it runs, and usually nothing while it is stopped
 * (store/container/booking.h). */
bool sizing_is_firm(const struct container *c);

/* The memory of a firm container that states none, where the largest node offers `offer`. It is
 * less than the default package's if a small project would not fit otherwise. */
int64_t sizing_firm_default(int64_t offer);

/* The door, and what makes and fetches backups. */
bool container_is_datacenters(const struct container *c);

bool sizing_borrows(const struct container *c);
int64_t sizing_reservation(const struct container *c); /* as stated, within its package */
int64_t sizing_disk(const struct container *c);        /* of its writable layer and its volumes */

/* The limits that its node enforces. A CPU quota of -1 is none. */
struct resources sizing_limits(const struct container *c, struct node_offer offer);

/* Adds a sentence for each option in `asked` of which the container gets less. */
void sizing_warnings(struct arena *a, const struct host_config *asked, const struct container *c,
                     struct node_offer offer, struct strs *warnings);

#endif
