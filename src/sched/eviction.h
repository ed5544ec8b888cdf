/* Which container a node ends when it runs short of memory. Pure. */
#ifndef SCHED_EVICTION_H
#define SCHED_EVICTION_H

#include "model/container/container.h"
#include "os/uncharged.h"

#define EVICTION_FACTOR 2 /* times its memory limit that a container may hold uncharged */

struct eviction_candidate {
	struct str account;
	int64_t limit;          /* of memory; 0: none, and it is never chosen */
	int64_t charged_shared; /* shared memory that its cgroup counts */
	struct uncharged holds;
	int64_t shared_bytes; /* the result: its part of what no running container is charged for */
};

/* The one that is furthest beyond EVICTION_FACTOR times its limit, or NULL. `all` has every running
 * container, since shared memory counts for the holder with the highest limit. */
const struct eviction_candidate *eviction_choose(struct eviction_candidate *all, size_t n);

#define EVICTION_EXCESS_MIN (16 << 20) /* killing for less would not end a shortage */

enum memory_claim {
	CLAIM_STATED,     /* its whole limit is reserved, or it is the door: never chosen */
	CLAIM_DEFAULT,    /* the default package, neither firm nor with the grant */
	CLAIM_OVERCOMMIT, /* only its reservation */
	CLAIM_BUILD_STEP, /* it borrows, and is the cheapest to run again: chosen before the others
	                   */
};

struct memory_user {
	enum memory_claim claim;
	int64_t reserved, used; /* bytes */
};

struct memory_user memory_user_of(const struct container *c, int64_t used);

/* The one that is furthest above its reservation, or NULL. Default packages share what the others
 * have not reserved of `offer`, and their `reserved` is lowered to that share. */
const struct memory_user *eviction_choose_overcommitted(struct memory_user *all, size_t n,
                                                        int64_t offer);

#endif
