/* The records with a value that depends on the secrets key. A new kind of them needs a row in the
 * table in sealed.c, or a rotation would leave it unreadable. Nothing blocks. */
#ifndef STORE_SEALED_H
#define STORE_SEALED_H

#include "model/node/authority.h"
#include "store/commands.h"
#include "store/view.h"

#define RESEALING_WAS_BYTES 128 /* they hold a one-time key, or a whole fingerprint */

struct sealed_source { /* one of them */
	struct txn *txn;
	struct view_txn *view;
};

struct sealed_record {
	const struct field *fields;
	void *record;
	struct str *value;   /* in `record` */
	bool is_fingerprint; /* then `record` is a struct secret */
};

/* 1 if the record at `key` has a value that is not of the key `key_id`, else 0 or -1. */
int sealed_record_stale(struct sealed_source from, struct arena *a, struct str key,
                        struct str key_id, struct sealed_record *out, struct err *e);

/* Counts such records, and lists the keys of the first `max`. */
int64_t sealed_records_stale(struct sealed_source from, struct arena *a, struct str key_id,
                             size_t max, struct strs *keys, struct err *e);

/* EAGAIN if `writes` store what only a retired key opens: a node may not have the new one yet. */
int sealed_writes_check(struct command_env *c, struct str writes, struct err *e);

/* Zeroed if there has been no rotation. */
int authority_read(struct view_txn *t, struct arena *a, struct authority *out, struct err *e);

/* Replaces the door's ACME account, and with it every certificate (cmd/door.c). */
int door_account_replace(struct command_env *c, struct str key, struct str thumbprint,
                         struct err *e);

#endif
