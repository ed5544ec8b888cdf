/* Has serve follow the data center's setting cloudapi-port (serve/cloudapi_port.c). */
#include "node/network/sync.h"

#include "base/clock.h"

#define AGAIN_MS 5000

/* serve restarts this role once it has moved, so n->listeners is never out of date for long. */
void cloudapi_port_sync(struct node_role *n, struct view_txn *t)
{
	uint16_t port = listeners_find(&n->listeners, "cloudapi").port;
	auto_arena a = ARENA_INIT;
	struct cluster dc = { 0 };
	int64_t now = clock_mono_ms();

	if (!port || !n->serve || view_cluster(t, &a, &dc, NULL) != 1 || !dc.cloudapi_port ||
	    dc.cloudapi_port == port)
		return;
	if (!n->port_asked_ms || now - n->port_asked_ms >= AGAIN_MS) {
		n->port_asked_ms = now;
		ipc_chan_event(n->serve, OP_CLOUDAPI_PORT, revision_fields,
		               &(struct revision){ .n = dc.cloudapi_port }, NULL, 0);
	}
	scan_within(n, AGAIN_MS);
}
