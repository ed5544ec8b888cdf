/* Walks the records of a transaction that have a prefix, in the order of their keys:
 *
 *     auto_scan s = scan_all(c, prefix, task_fields, e);
 *     struct task t;
 *
 *     while (SCAN_NEXT(&s, &t))
 *             ...
 *     return s.rc;
 *
 * A scan must end before its transaction does. */
#ifndef STORE_SCAN_H
#define STORE_SCAN_H

#include "store/txn.h"

struct command_env;

struct record_scan {
	struct str key, val;  /* of the current record; scan_copies() leaves out `val` */
	struct str name;      /* its key without the prefix */
	struct arena scratch; /* SCAN_NEXT() empties it */
	int rc;               /* -1 if an error has ended the scan */
	struct strs keys;     /* of scan_copies(), those that are left */
	/* private */
	struct txn *t;
	struct str prefix, from;
	const struct field *fields;
	struct arena *copies;
	struct err *e;
	bool skips_damaged, down, done;
	struct MDB_cursor *cursor;
};
#define auto_scan __attribute__((cleanup(scan_end))) struct record_scan

/* A record is borrowed until the next one is read, and the loop must not write. */
struct record_scan scan_all(struct command_env *c, struct str prefix, const struct field *f,
                            struct err *e);
/* The same, but a record that cannot be decoded is skipped. */
struct record_scan scan_readable(struct command_env *c, struct str prefix, const struct field *f,
                                 struct err *e);
/* Records and keys are copied to c->a, so the loop may write. */
struct record_scan scan_copies(struct command_env *c, struct str prefix, const struct field *f,
                               struct err *e);
bool scan_next(struct record_scan *s, void *out, size_t size);
#define SCAN_NEXT(s, out) scan_next(s, out, sizeof *(out))
void scan_end(struct record_scan *s);

/* These decode nothing. The loop must not write; `key` and `val` last until the next write. */
struct record_scan scan_keys(struct txn *t, struct str prefix, struct err *e);
/* This one begins at the first key that is not less than `from`; STR_NONE stands for the prefix. */
struct record_scan scan_keys_from(struct txn *t, struct str prefix, struct str from, struct err *e);
/* This one goes downwards from the last key that is less than `below`. */
struct record_scan scan_keys_below(struct txn *t, struct str prefix, struct str below,
                                   struct err *e);
bool scan_keys_next(struct record_scan *s);

/* Finds the first record of scan_keys_from(). Returns 1, 0 if there is none, or -1. */
int scan_first(struct txn *t, struct str prefix, struct str from, struct pair *out, struct err *e);

#endif
