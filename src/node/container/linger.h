/* A task that has left the rotation may have been handed a request just before. Many programs end
 * at the stop signal without finishing it, so the signal waits a little for such requests. */
#ifndef NODE_LINGER_H
#define NODE_LINGER_H

#include "node/node.h"
#include "os/net/tcp_inbound.h"

#define LINGER_MAX_MS    2000
#define LINGER_SILENT_MS 500 /* after which an answer counts as complete */

/* Whether `c` still carries a request that was open `waited_ms` ago. Pure. */
bool linger_is_awaited(const struct tcp_inbound *c, int64_t waited_ms);

/* True: do not stop it yet. A scan follows in time to ask again. */
bool linger_defers_stop(struct local *l);

/* Tells the leader of a project's task that has outlived its stop signal and still has clients,
 * since those may be streams (store/service/streams.c). Call it in each scan while `l` stops. */
void linger_report(struct local *l);

#endif
