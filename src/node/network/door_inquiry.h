/* Which certificate a door asks the CA about next (door/renewal_info.h), and which name it checks
 * (door/self_check.h). Each node goes through all of them in rounds, so an answer that changes
 * nothing costs no write to the state. Pure. */
#ifndef NODE_NET_DOOR_INQUIRY_H
#define NODE_NET_DOOR_INQUIRY_H

#include "door/protocol.h"
#include "node/network/door_routes.h"

#define INQUIRY_PAUSE_MS    (6 * 3600 * 1000) /* between rounds, as Let's Encrypt asks */
#define SELF_CHECK_PAUSE_MS 15000

/* Zero: a round begins at once. */
struct inquiry_round {
	char last[254]; /* names are taken in their order */
	int64_t due_ms;
};

/* Returns false if none is due before round->due_ms. `out` borrows from `routes`. */
bool inquiry_next(struct inquiry_round *round, const struct door_routes *routes, int64_t now_ms,
                  struct acme_inquiry *out);

/* The same for the names whose orders fail. While there are none, round->due_ms stays in the past.
 */
bool self_check_next(struct inquiry_round *round, const struct door_routes *routes, int64_t now_ms,
                     struct str *name);

#endif
