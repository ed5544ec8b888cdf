/* How a command reads records. Private to store/; cmd.h includes it. */
#ifndef STORE_RECORD_H
#define STORE_RECORD_H

#include "store/commands.h"

struct service;
struct task_template;

/* These return 1 if it is there, 0 if not, or -1. `out` holds the defaults. */
int node_get(struct command_env *c, struct str id, struct node *out, struct err *e);
int account_get(struct command_env *c, struct str login, struct account *out, struct err *e);
int template_get(struct command_env *c, const struct service *s, struct str hash,
                 struct task_template *out, struct err *e);

/* A record that must be there: ENOENT with the sentence `missing` if it is not. */
int record_load(struct command_env *c, struct str key, const struct field *f, void *out,
                struct err *e, const char *missing, ...) __attribute__((format(printf, 6, 7)));

/* All records with a prefix, into a struct { type *v; size_t n; } with elements of `size` bytes. */
int record_list(struct command_env *c, struct str prefix, const struct field *f, size_t size,
                void *list, struct err *e);

/* Deletes at most `max` of the keys with a prefix. 1: there may be more. */
int records_delete_some(struct command_env *c, struct str prefix, size_t max, struct err *e);

/* EPERM unless every node knows that record format. The message begins with `what`. */
int records_require(struct command_env *c, int64_t records, const char *what, struct err *e);
/* The same with ENOTSUP, for requests whose clients expect that status. */
int records_support(struct command_env *c, int64_t records, const char *what, struct err *e);

/* Keys whose value is a decimal number. */
int64_t number_get(struct command_env *c, struct str key, int64_t otherwise);
int number_put(struct command_env *c, struct str key, int64_t n, struct err *e);

/* The records with a prefix, one at a time in the order of their keys:
 *
 *     auto_scan s = scan_all(c, prefix, task_fields, e);
 *     struct task t;
 *
 *     while (SCAN_NEXT(&s, &t))
 *             ...
 *     return s.rc;
 */
struct record_scan {
	struct str key; /* of the current record */
	int rc;         /* -1 if an error has ended the scan */

	struct command_env *c;
	struct str prefix;
	const struct field *fields;
	struct err *e;
	bool skips_damaged, copies;
	struct strs keys; /* with `copies`, those that are left */
	struct MDB_cursor *cursor;
	struct arena scratch;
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
/* The next value of a scan_all(), not decoded. It is borrowed until the next write. */
bool scan_next_raw(struct record_scan *s, struct str *val);
void scan_end(struct record_scan *s);

#endif
