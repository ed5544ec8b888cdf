/* A line of the audit log, and the queries that select lines (docs/access/security.md). Pure. */
#ifndef AUDIT_LINE_H
#define AUDIT_LINE_H

#include "codec/field.h"

#define AUDIT_LINE_MAX    8192 /* with its newline; what syslog servers accept by default */
#define AUDIT_CHANGES_MAX 8
#define AUDIT_QUERY_MAX   8 /* parameters of one request */
#define AUDIT_EVENTS      "change, exec, attach, copy, export, login or refusal"

/* A command that the state accepted, with what identifies its object. */
struct audit_change {
	struct str command, id, name;
};
DEFINE_LIST(audit_changes, struct audit_change);

struct audit_line {
	struct field_time time;
	struct str node; /* not stored: whoever reads a node's files knows it */
	struct str event, api;
	struct str account, user, key; /* who; all empty without valid credentials */
	struct str address, origin;    /* from where; origin: the container whose socket it was */
	struct str owner;              /* the account that it concerns, if that is another */
	struct str method, host, path;
	struct pairs query;
	struct str container; /* of an exec */
	struct audit_changes changes;
	int64_t more_changes;
	int64_t status;
	struct str request_id;
	int64_t dropped; /* lines that were not written before this one */
};
extern const struct field audit_line_fields[];

/* Makes `line` one that audit_select() accepts, whatever bytes the entry has. Long values are cut.
 */
void audit_encode(struct arena *a, const struct audit_line *entry, struct buf *line);

/* Of a line, without decoding the rest. */
bool audit_time_of(struct str line, int64_t *wall_ns);
struct str audit_account_of(struct str line); /* empty for a request without credentials */

/* In place of an entry, at the end of a response: this node's lines are not all there. */
struct audit_gap {
	struct str node, message;
};
extern const struct field audit_gap_fields[];

struct audit_query {
	struct str account; /* only what it did, or what concerns it; empty: all */
	bool tenant;        /* hide the users, keys and addresses of other accounts */
	struct str event, match;
	int64_t since_ns, until_ns; /* since <= time < until; 0: open */
	int64_t limit;              /* -1: none */
	struct str node;            /* the name to put into each line */
};
extern const struct field audit_query_fields[];

bool audit_is_event(struct str word);

/* Whether `line`, which may be anything, is an entry that the query selects. Then `out` has it as
 * the reader may see it, with a newline. */
bool audit_select(const struct audit_query *q, struct str line, struct buf *out);

#endif
