/* Machines that asked to join without a token and wait for `triton node accept CODE`. Anybody can
 * ask, so they are kept in the memory of the node that was asked, not in the replicated state.
 * Pure. */
#ifndef MODEL_WAITING_H
#define MODEL_WAITING_H

#include "base/arena.h"
#include "codec/field.h"

#define WAITING_MAX         512
#define WAITING_PER_ADDRESS 8
#define WAITING_POLL_MS     1000
#define WAITING_EXPIRY_MS   30000

/* "7K2M-9QXD-04TB": the first 60 bits of a key's hash (64 hex digits) in Crockford's base 32. */
struct str join_code(struct arena *a, struct str key);
/* Ignores case, dashes and spaces, and reads O as 0, I and L as 1. */
bool join_code_matches(struct str code, struct str typed);

struct waiting {
	struct str code, key, name, address;
	struct str role; /* once it has joined */
};
DEFINE_LIST(waiting_list, struct waiting);
struct waiting_report {
	struct waiting_list machines;
};
extern const struct field waiting_fields[], waiting_report_fields[];

struct waiting_table { /* zeroed */
	struct waiting_entry {
		char key[65], name[65], address[64];
		int64_t until_ms;
	} v[WAITING_MAX];
	size_t n;
};

/* False: there is no room. A machine that keeps asking is never displaced. */
bool waiting_add(struct waiting_table *t, const struct waiting *w, int64_t now_ms);
void waiting_remove(struct waiting_table *t, struct str key);
struct waiting_list waiting_all(const struct waiting_table *t, struct arena *a, int64_t now_ms);

#endif
