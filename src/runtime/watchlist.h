/* The files in the run directory through which the node role instructs the watchdog. A watchdog of
 * an earlier release may read them. */
#ifndef RUNTIME_WATCHLIST_H
#define RUNTIME_WATCHLIST_H

#include "codec/field.h"

#define LEASE_FILE     "lease"     /* its expiry by clock_boot_ms(), as 20 digits */
#define WATCHLIST_FILE "watchlist" /* struct watchlist */

/* The watchdog writes these, for its successor and for the node role. */
#define HEARTBEAT_LEASE_FILE "heartbeat-lease" /* as LEASE_FILE, by the leader's last answer */
#define FENCED_PREFIX        "fenced-" /* and the id of a `leased` container that it stops */

struct watched {
	struct str id; /* empty: no container, but the pool address of a service */
	int64_t pid;   /* of its init; 0 while it starts */
	int64_t stop_signal;
	bool fenced;        /* see container_is_fenced() */
	struct str ip, ip6; /* see struct own_address */
	int64_t epoch;
	bool leased; /* it is not fenced, but see container_needs_lease() */
};

struct watchlist {
	struct str node;
	struct strs peers; /* "HOST:PORT" of the other nodes */
	LIST_OF(struct watched) containers;
};
extern const struct field watchlist_fields[];

/* Adds to the file in constant time; a container may then be in it twice. False: the whole file has
 * to be written. */
bool watchlist_append(int run_dir, struct watched c);

/* The expiry in a lease's file; 0 if the file is missing, damaged or from another boot. */
int64_t lease_file_read(int run_dir, const char *name);

#endif
