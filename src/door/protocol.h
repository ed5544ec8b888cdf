/* Between a node role (node/net/door.c) and the agent in a door's container (door/agent.c). They
 * may be of different releases.
 *
 * The node connects to an abstract socket in the container's network namespace. The agent sends a
 * door_state at once, after each plan, and when it has news; the node sends a door_plan once the
 * last is answered. Both are messages of ipc/msg.h.
 *
 * The sockets of the node's ports 80 and 443 travel with each plan, and back with the first state.
 * So an old and a new door accept from the same queues, even if the node role restarts in between.
 * A plan without them means that the door has an address of its own. */
#ifndef DOOR_PROTOCOL_H
#define DOOR_PROTOCOL_H

#include "model/door.h"

#define DOOR_SOCKET     "triton-door"
#define DOOR_LOG_SOCKET "triton-door-log"
#define DOOR_DIR        "/run/door"
#define DOOR_LISTENERS  2 /* HTTP, HTTPS */

struct door_server {
	int64_t port; /* of DOOR_BACKENDS_IP */
	bool h2c;
};

/* One route. */
struct door_site {
	struct str name; /* as `host`, but only without options, which older agents would ignore */
	struct str host, account;
	struct route_options options;
	LIST_OF(struct door_server) servers; /* those that get new requests */
	struct str version;                  /* of its certificate; empty: it has none */
	struct str pem; /* chain and key, only in the first plan that carries this version */
	bool from_secret;
	struct str users_version, users; /* the same for its htpasswd file */
	bool h2c, holds, measured;       /* holds: a task may come; measured: it scales */
};

/* Returns whether its requests wait now. */
static inline bool door_site_holds(const struct door_site *site)
{
	return site->holds && !site->servers.n;
}

struct acme_order {
	struct str name; /* empty: none */
	struct str directory, ca, email, account_key;
	struct str seal_for;     /* the public half of the secrets key */
	struct str binding;      /* KEYID:KEY, or empty */
	struct strs former_keys; /* of the accounts to deactivate */
};

struct door_plan {
	LIST_OF(struct door_site) sites;
	bool partial; /* more certificates follow at once */
	struct str thumbprint;
	struct acme_order order;
};
extern const struct field door_plan_fields[];

DEFINE_LIST(door_reports, struct door_report);

struct door_state {
	bool planned; /* this answers a plan */
	bool serving, ordering;
	struct strs draining; /* ports (decimal) that left the plan, but still have requests */
	struct door_reports reports;
	bool measures;     /* older agents do not */
	struct pairs open; /* HOST/PATH -> its open requests (decimal), if it has had one lately */
};
extern const struct field door_state_fields[];

#endif
