/* A node's part in the door (model/door/door.h). For each door that runs here it opens the way to
 * the backends, hands over the node's ports 80 and 443, and sends the routes with their
 * certificates (door/protocol.h). Nothing blocks. */
#ifndef NODE_NET_DOOR_H
#define NODE_NET_DOOR_H

#include "model/door/door.h"
#include "node/node.h"

/* In each scan: door_prepare() before the published ports are set, door_sync() after. */
void door_prepare(struct node_role *n, struct view_txn *t);
void door_sync(struct node_role *n);
void door_event(const struct event *ev);
void door_events_missed(void);
bool door_has_node_ports(void);
bool door_floating_address(struct view_txn *t, struct ip *out); /* false: none is in use */

/* The node's last door must get its stop signal only after the ports are closed. Returns true if
 * `l` is that door, and then calls `deliver` within about DOOR_HANDSHAKE_MS. */
typedef void signal_fn(struct local *l, int signal);
bool door_defers_stop(struct local *l, signal_fn *deliver);

/* The hidden ports that lead from the door's uplink to the backends. */
size_t door_ports(struct arena *a, const struct overlay_port **out);

/* May a door here still have or send requests for this container? */
bool door_leads_to(struct view_txn *t, struct str container);

/* ACCOUNT/ID -> one more than its open requests, for each service that follows its load and has had
 * a request here lately. The caller releases the map. */
struct map door_open_requests(struct arena *a);
bool door_has_news(void); /* of that, since the last call */

int op_door_log(struct ipc_req *r, void *in, struct err *e);
/* OP_DOOR_API_CERTIFICATE */
int op_door_api_certificate(struct ipc_req *r, void *in, struct err *e);

#endif
