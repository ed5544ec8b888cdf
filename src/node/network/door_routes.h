/* The door's routes as a node keeps them: by account, so that a change of one account's backends or
 * secrets does not make it read another's routes. Private to the node role's door files. */
#ifndef NODE_NET_DOOR_ROUTES_H
#define NODE_NET_DOOR_ROUTES_H

#include "base/map.h"
#include "overlay/plan.h"
#include "store/service/routes.h"

DEFINE_LIST(door_ports, struct overlay_port);

struct next_order {
	struct door_order order;
	int64_t due_ns; /* of the wall clock; INT64_MAX: there is none */
};

struct account_routes {
	struct arena arena;
	struct routes routes;
	struct door_ports ports; /* to the backends that this node can reach, without host_ip */
	struct map open;         /* the ids of those backends */
	struct next_order next;
};

struct door_routes {          /* all 0 at first */
	struct routes common; /* as routes_begin() gives it */
	struct map accounts;  /* login -> struct account_routes, if it has backends */
	struct next_order next;
	/* private */
	struct arena arena;           /* of `common` */
	bool is_current;              /* false: everything must be read again */
	int64_t changed, changed_all; /* KEY_DOOR_CHANGED and KEY_DOOR_CHANGED_ALL, as last read */
	struct map notes;             /* login -> its note below KEY_DOOR_ACCOUNT, as last read */
	struct map doubted;           /* the accounts that must be read again */
};
void door_routes_release(struct door_routes *all);

/* For the changes that the door's own records do not show: of secrets, and of nodes. */
void door_routes_doubt(struct door_routes *all, struct str account);
void door_routes_doubt_all(struct door_routes *all);

struct routes_reader {
	struct str node; /* this one */
	/* Asked for backends on other nodes. After false, their account stays in doubt. */
	bool (*is_reached)(void *ctx, struct view_txn *t, const struct door_backend *b);
	void *ctx;
};

struct routes_news {
	bool common;          /* that was read again, and so were all accounts */
	struct strs accounts; /* that were read again, or have lost their last backend */
	bool ports;           /* door_routes_ports() has changed */
};

/* Reads what has changed. After an error the routes are as before, there is no news, and the next
 * call tries again. */
int door_routes_follow(struct door_routes *all, struct view_txn *t, struct arena *a,
                       const struct routes_reader *reader, struct routes_news *news, struct err *e);

bool door_routes_need_new_door(const struct door_routes *all); /* see routes_need_new_door() */

/* They lead from `source`, and last until the routes are read again. */
struct door_ports door_routes_ports(const struct door_routes *all, struct arena *a,
                                    struct ip source);

#endif
