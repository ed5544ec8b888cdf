/* The scheduler's part in services: on the leader it sends CMD_SERVICE_STEP for each service that
 * is due, and for all of them when a node has changed or the time was set back. An account has one
 * step under way at a time.
 */
#ifndef ROLE_SCHEDULER_SERVICES_H
#define ROLE_SCHEDULER_SERVICES_H

#include "base/map.h"
#include "ipc/op.h"
#include "store/view.h"

struct service_driver {
	struct loop *loop;
	struct view *view;
	struct ipc_chan **state;
	bool leads;
	int64_t time_seen_ns;
	struct loop_timer timer;
	struct map accounts;          /* login -> struct turn */
	unsigned char nodes_seen[32]; /* a digest */
	struct map unswept;           /* "<account>/<service>" that have not seen those nodes */
};

void service_driver_init(struct service_driver *d, struct loop *loop, struct view *view,
                         struct ipc_chan **state);
void service_driver_release(struct service_driver *d);
/* Says whether this node leads, which need not be exact. Call it at least once a second. */
void service_driver_lead(struct service_driver *d, bool leads);
void service_driver_wake(struct service_driver *d); /* the state has changed */

#endif
