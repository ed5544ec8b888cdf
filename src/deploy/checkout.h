/* A checkout brings a writable path to a version: it is the list of what merge.h has decided.
 *
 * Only the client knows what git tracks and what the folder ignores. So it makes the checkout with
 * its plan, and stores it in the tree, since it may be too large for the state. The driver applies
 * it when the first service that binds the path changes. Applying it again changes nothing more. */
#ifndef DEPLOY_CHECKOUT_H
#define DEPLOY_CHECKOUT_H

#include "deploy/folder.h"

#define CHECKOUT_BYTES_MAX (512 << 20)

/* A file that is sent or deleted, or that was not there. */
struct file_change {
	struct str path, link, digest;
	uint32_t mode, uid, gid;
	int64_t size, mtime_ns;
	uint32_t fate;
	bool was_there, written, tracked;
};

struct checkout {
	LIST_OF(struct file_change) changes; /* parents first */
	bool sets_owner;
	struct str ledger_before; /* without what it deletes; empty if that is nothing */
	struct str ledger_after;  /* empty if the ledger stays */
};

/* Also notes in `f` that it has been carried out. */
int checkout_make(struct arena *a, struct folder *f, struct checkout *out, struct err *e);
bool checkout_is_idle(const struct checkout *c);
/* Returns whether it has changed any file, or -1. `version` may be empty if it sends none. */
int checkout_apply(struct remote *dc, const struct checkout *c, const char *version,
                   const char *live, struct err *e);
/* Limits a folder to taking back what `undone` has done. */
void checkout_reverse(const struct checkout *undone, struct folder *f);

/* `out` borrows from `bytes`. */
int checkout_decode(struct arena *a, struct str bytes, struct checkout *out, struct err *e);
int checkout_store(struct remote *dc, const struct checkout *c, const char *live,
                   struct str *digest, struct err *e);
/* Returns 1, 0 if the tree has no checkout with that digest, or -1. */
int checkout_load(struct remote *dc, struct arena *a, const struct operation_checkout *it,
                  struct checkout *out, struct err *e);

#endif
