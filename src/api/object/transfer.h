/* What the open uploads and downloads of this node hold, and each account's share of it. Nothing
 * here blocks, and all calls are thread safe. */
#ifndef API_OBJECT_TRANSFER_H
#define API_OBJECT_TRANSFER_H

#include "base/err.h"
#include "base/str.h"

#define TRANSFERS_MAX         256 /* of an account; of one address that reads its links */
#define TRANSFERS_KEYLESS_MAX 512 /* of all who read one account's links and public objects */

/* The caller fills in the first three members, whose text must outlive the transfer. */
struct object_transfer {
	struct str account; /* empty: the store's own work, which has no limit */
	bool keyless;       /* a reader without a key, of an object of that account */
	struct str address; /* of that reader */
	/* private */
	bool counted;
	size_t memory, reserved;
	struct str replaces;
};

int transfer_begin(struct object_transfer *t, struct err *e); /* EAGAIN */
/* Gives back all that the calls here have taken. Fine without any of them. */
void transfer_end(struct object_transfer *t);

/* Takes `bytes` of the memory that the peer role may use for external buckets, unless the transfer
 * has some. An account never gets more than it leaves free. EAGAIN. */
int transfer_take_memory(struct object_transfer *t, size_t bytes, struct err *e);
/* Sizes that memory for a machine with so much. Before the first transfer. */
void transfer_memory_init(uint64_t machine_bytes);

/* An upload to `path` will store `bytes` and free `freed`, and the account's limit leaves `room`.
 * Replaces its earlier reservation. Of several uploads to a path, one frees anything. EDQUOT. */
int transfer_reserve(struct object_transfer *t, struct str path, int64_t bytes, int64_t freed,
                     int64_t room, struct err *e);

#endif
