/* Where a node's serve listens: pairs of a flag's name and the bound address, such as "manta" and
 * "0.0.0.0:8444". serve passes them to the node role, which registers them. Pure. */
#ifndef MODEL_LISTENERS_H
#define MODEL_LISTENERS_H

#include "base/arena.h"
#include "base/err.h"
#include "base/ip.h"

#define STORE_LABEL "manta" /* the object store is STORE_LABEL.<dc>.<suffix> */

struct bound {
	struct ip ip;
	uint16_t port; /* 0: there is no such listener */
};

/* "NAME=HOST:PORT,...". The result borrows from `text`. */
struct pairs listeners_parse(struct arena *a, struct str text);
struct bound listeners_find(const struct pairs *all, const char *name);

bool bound_is_wildcard(struct bound b);
bool bound_covers(struct bound b, struct ip ip); /* [::] also accepts IPv4 */

/* EADDRINUSE, with the holder and the remedy, if one of `all` has this port. */
int listeners_check_port(const struct pairs *all, struct str proto, int64_t port, struct err *e);

#endif
