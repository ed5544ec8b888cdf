/* Between a node role (node/network/door.c) and the agent in a door's container (door/agent.c).
 * They may be of different releases.
 *
 * The node connects to an abstract socket in the container's network namespace. The agent sends a
 * door_state at once, after each plan, and when it has news; the node sends a door_plan once the
 * last is answered. Both are messages of ipc/msg.h.
 *
 * To an agent that says `takes_changes`, a plan has only the hosts that differ from what it has,
 * each with all its routes. Between older releases, every plan has all routes.
 *
 * The sockets of the node's ports 80 and 443 travel with each plan, and back with the first state.
 * So an old and a new door accept from the same queues, even if the node role restarts in between.
 * A plan without them means that the door has an address of its own. */
#ifndef DOOR_PROTOCOL_H
#define DOOR_PROTOCOL_H

#include "model/door/door.h"

#define DOOR_SOCKET     "triton-door"
#define DOOR_LOG_SOCKET "triton-door-log"
#define DOOR_DIR        "/run/door"
#define DOOR_LISTENERS  2 /* HTTP, HTTPS */
#define DOOR_SECRET_MAX (32 << 10)
#define DOOR_UNREADABLE "unreadable" /* stands for a secret that is larger, or cannot be opened */

struct door_server {
	int64_t port; /* of DOOR_BACKENDS_IP */
	bool h2c, tls;
};

/* Each new `serial` closes the streams that a server has then (door/sites_streams.c). */
struct door_streams_end {
	int64_t port, serial;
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
	struct str users_version;  /* the same for its htpasswd files */
	struct pairs users_files;  /* secret -> text; a login must be right in each */
	struct str users;          /* instead of those, between older releases: one text */
	bool h2c, holds, measured; /* holds: a task may come; measured: it scales */
	LIST_OF(struct door_streams_end) streams_ends; /* older agents ignore them */
	struct strs excluded; /* names that a wildcard must not get; the same in all its routes */
};
extern const struct field door_site_fields[];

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

/* Asks the CA whether it wants a certificate renewed before `next_order`. */
struct acme_inquiry {
	struct str name; /* empty: none */
	struct str directory, ca, chain;
	struct field_time expires, next_order;
};

struct door_plan {
	LIST_OF(struct door_site) sites;
	bool changes;     /* hosts that it does not name stay as they are */
	struct strs gone; /* hosts that have no route any more */
	bool partial;     /* more follows at once, so a new door should not open yet */
	/* A node's address -> the one that stands for its containers. Empty: as before. */
	struct pairs nodes;
	struct str thumbprint;
	struct str proxies, api_name; /* as in the door's settings */
	struct acme_order order;
	struct acme_inquiry inquiry;
	struct str self_check; /* a name for door/self_check.h; older agents ignore it */
};
extern const struct field door_plan_fields[];

DEFINE_LIST(door_reports, struct door_report);

struct door_state {
	bool planned; /* this answers a plan */
	bool serving, ordering;
	bool inquires;        /* older agents do not */
	struct strs draining; /* ports (decimal) that left the plan, but still have requests */
	struct door_reports reports;
	bool measures;     /* older agents do not */
	struct pairs open; /* HOST/PATH -> its open requests (decimal), if it has had one lately */
	bool takes_changes;
	struct strs hosts;    /* in the first state: all that it has */
	struct strs homeless; /* hosts of the last plan with a route for which no slot was free */
	struct door_reports answers; /* ABOUT_ANSWERS, which older nodes must not pass on */
};
extern const struct field door_state_fields[];

#endif
