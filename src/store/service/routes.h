/* The door's routes, as they follow from backends, domains and certificates (model/door/door.h).
 * Reads the view; everything returned lives in the arena. */
#ifndef STORE_SERVICE_ROUTES_H
#define STORE_SERVICE_ROUTES_H

#include "model/door/door.h"
#include "store/view.h"

DEFINE_LIST(door_backends, struct door_backend);

/* A service's own backend (store/service/backend.h) always needs one, and a container's while it
 * runs. */
static inline bool backend_needs_certificate(const struct door_backend *b)
{
	return !b->container.n || b->ip.n;
}

#define ROUTE_USERS_MAX 4 /* different password files; a route with more lets nobody in */

/* A name and a path. Where its backends differ, all their allow lists and password files hold, and
 * each other option is that of a backend which has it. */
struct route {
	struct str name, account;
	struct str secret; /* the same for all routes of the name */
	struct route_options options;
	/* The keys of secrets' present bytes, which serve as their versions (secret_data_key()). A
	 * secret that is missing has an empty key. */
	struct str secret_key;
	struct pairs users_files; /* name -> key, of all password files */
	struct str scaled;        /* as in a backend */
	struct strs excluded;     /* of a wildcard: the names that it matches and others have */
	bool holds, h2c;
	bool repeats; /* the route before it has the same name */
	LIST_OF(const struct door_backend *) backends;
	bool owned;  /* false: its account has lost the domain, or this part of it */
	bool served; /* owned, and within its account's limit */
	struct certificate
		certificate; /* its own, or the wildcard; without a name: none can be ordered */
	struct certificate wildcard; /* without a name: there is none for it */
};

static inline bool route_needs_certificate(const struct route *route)
{
	for (size_t i = 0; i < route->backends.n; i++)
		if (backend_needs_certificate(route->backends.v[i]))
			return true;
	return false;
}

/* Why the door cannot send requests to all of the route's containers, or nothing. */
static inline struct str route_obstacle(const struct route *route)
{
	if (!route->owned)
		return STR("the account no longer has this domain");
	if (!route->served)
		return STR("the account has more routes than its limit; remove some");
	for (size_t i = 0; i < route->backends.n; i++)
		if (route->backends.v[i]->cut_off)
			return STR("a container is on no network, or only on internal ones");
	return STR_NONE;
}

#define ROUTE_NO_WILDCARD \
	"the door cannot order this wildcard; name a secret in " LABEL_HTTP_CERTIFICATE

struct routes {
	struct door door;
	struct certificate of_api; /* without a name: the APIs have none */
	struct pairs domains;      /* of all accounts, as domains_read_sorted() gives them */
	struct strs lost_nodes;
	bool has_dns_server;           /* so that wildcards can be ordered */
	struct door_backends backends; /* those of lost nodes are not ready */
	struct route *v;               /* by name and path */
	size_t n;
};

int door_read(struct view_txn *t, struct arena *a, struct door *out, struct err *e);
bool door_is_on_managers(struct view_txn *t); /* at their ports 80 and 443 */
int routes_read(struct view_txn *t, struct arena *a, struct routes *out, struct err *e);
/* Those of one account, which do not depend on any other's. An empty `account` means all. */
int routes_read_of(struct view_txn *t, struct arena *a, struct str account, struct routes *out,
                   struct err *e);

/* The same in steps, to read several accounts apart in one pass over the backends' records. What
 * routes_begin() gives may be copied for each. */
int routes_begin(struct view_txn *t, struct arena *a, struct routes *out, struct err *e);
struct str backend_record_account(struct str record);
int routes_add_backend(struct arena *a, struct routes *all, struct str record, struct err *e);
int routes_derive(struct view_txn *t, struct arena *a, struct routes *out, struct err *e);

/* Returns whether they have something that the door of an earlier release cannot do. */
bool routes_need_new_door(const struct routes *all);

/* Sets `served`. The gate holds the same limit, but earlier releases have let more routes in. */
void routes_admit(struct routes *all);

void route_use_wildcard(struct route *route, struct certificate wildcard);

int64_t route_ready(const struct route *route); /* how many of its backends */

/* The longest of the sorted `domains` that covers the name, with its account; or NULL. */
const struct pair *domain_covering(const struct pairs *domains, struct str name);
bool name_is_owned(const struct pairs *domains, const struct door *door, struct str account,
                   struct str name);
/* LOGIN.DOMAIN. Empty if that is no name, or if the login has a dot and so lies in another's. */
struct str login_domain(struct arena *a, const struct door *door, struct str login);

/* Domain -> account, of one account or, if that is empty, of all. */
int domains_read(struct view_txn *t, struct arena *a, struct str account, struct pairs *out,
                 struct err *e);
int domains_read_sorted(struct view_txn *t, struct arena *a, struct pairs *out, struct err *e);
void domains_sort(struct pairs *domains);

bool door_address_is_pooled(struct view_txn *t, struct str address);

#endif
