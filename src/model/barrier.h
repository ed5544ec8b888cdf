/* The barrier: a request that returns once the data center has acted on its state
 * (docs/internals/flows.md). Plain data; nothing of it is stored. */
#ifndef MODEL_BARRIER_H
#define MODEL_BARRIER_H

#include "model/problem.h"

#define BARRIER_DEFAULT_S 120
#define BARRIER_MAX_S     3600

/* OP_BUSY. */
struct busy_call {
	struct str account; /* empty: all accounts */
	int64_t revision;   /* that the node must have acted on */
	bool leads;         /* so its scheduler is asked too */
	int64_t waited_ms;  /* since the barrier began */
};
extern const struct field busy_call_fields[];

/* What a node does that the records do not show. */
struct node_busy {
	bool behind;     /* it has not looked at that revision */
	bool exits;      /* it has yet to record an exit, or to clean up after one */
	bool networks;   /* changes of networks, ports or firewall rules wait for their turn */
	bool scheduling; /* its scheduler has yet to look, or to get an answer */
	bool copying;    /* it is about to look for images that lack a copy, or it fetches one */
};
extern const struct field node_busy_fields[];

/* The answer of GET /triton/v1/barrier. */
struct barrier {
	int64_t revision;
	struct problems busy; /* empty unless the time ran out */
};
extern const struct field barrier_fields[], busy_thing_fields[];

#endif
