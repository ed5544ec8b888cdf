/* What one door has, and the plans that bring it up to date (door/protocol.h). A plan must fit into
 * a message, and its secrets take time to open. So each account has a share of a plan, and what is
 * beyond that waits for the next. No I/O. */
#ifndef NODE_NET_DOOR_DELIVERY_H
#define NODE_NET_DOOR_DELIVERY_H

#include "base/map.h"
#include "door/protocol.h"
#include "ipc/msg.h"

/* Left free for an order, and for the plan's small members. */
#define PLAN_ORDER_BYTES (128 << 10)

#define PLAN_SITE_SECRETS 5 /* a certificate, and the password files of a route */

DEFINE_LIST(door_sites, struct door_site);

struct delivery {           /* all 0 at first */
	bool takes_changes; /* else each plan has all routes */
	struct map hosts;   /* name -> what the door has of it */
	struct map behind;  /* accounts with a change that the door has not confirmed */
	struct map settled; /* accounts of which it has been sent everything, and that have not
	                       changed since */
	size_t turn;        /* the host with which the next plan begins */
};
void delivery_release(struct delivery *d);

/* The door has some routes of this host, but not the ones that it should. */
void delivery_doubt(struct delivery *d, struct str host);

/* The account's routes may have changed. */
void delivery_unsettle(struct delivery *d, struct str account);

static inline bool delivery_is_settled(const struct delivery *d, struct str account)
{
	return map_count(&d->settled, account);
}

/* Adds the secrets of the wanted site with this index to `site`. */
typedef void secrets_fn(void *ctx, size_t index, struct door_site *site);

struct delivery_wants {
	struct door_sites
		sites;    /* of all accounts that are not settled, by host, without secrets */
	secrets_fn *open; /* NULL: none can be opened now */
	void *ctx;
};

struct delivery_outcome {
	size_t bytes;        /* that the plan takes at most, without an order */
	struct str left_out; /* an account with routes that no plan can carry, or empty */
};

/* Fills in the plan's sites, `gone`, `changes` and `partial`, and takes it as sent. */
struct delivery_outcome delivery_plan(struct delivery *d, struct arena *a,
                                      const struct delivery_wants *wants, struct door_plan *plan);

/* The door has answered the last plan. */
void delivery_confirm(struct delivery *d);

#endif
