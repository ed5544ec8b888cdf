/* The zone of the door's name (model/door/door_dns.h). It holds public addresses only. */
#ifndef DNS_DOOR_ZONE_H
#define DNS_DOOR_ZONE_H

#include "dns/zone.h"
#include "model/door/door_dns.h"
#include "store/view.h"

struct door_survey {
	struct str name;
	struct nodes nodes;
	struct strs serving; /* ids of the nodes whose door is in rotation */
};

/* Fills an empty zone. It stays empty without a name, or if no manager is public. Pure. */
void door_zone_fill(struct zone *z, const struct door_survey *s);

struct door_zone {
	struct zone zone;
	int64_t revision, keep_until_ms;
};

/* Rebuilds it if the state has changed, at most five times a second. The
 * result is valid until the next call. */
const struct zone *door_zone_get(struct door_zone *d, struct view_txn *t, struct err *e);

#endif
