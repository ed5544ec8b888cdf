/* Reads what serve keeps in its run directory: the list of roles and the log. Commands on a node
 * call this directly, so that they work while serve is down; the node role calls it for remote
 * ones. */
#ifndef IPC_RUNDIR_H
#define IPC_RUNDIR_H

#include "base/arena.h"
#include "base/err.h"
#include "codec/field.h"

/* A dns role outlives its serve for as long as that serve's empty file has a name. serve creates it
 * as DNS_NEXT_FILE. The node role renames it once the new dns role has all sockets. */
#define DNS_NEXT_FILE "dns.next"
#define DNS_TERM_FILE "dns.term"

#define LOG_CHUNK_BYTES (256 << 10)
#define LOG_POLL_MS     500

struct role_line {
	struct str name;
	int64_t pid, since, restarts, pss_kib;
	bool alive;
};
DEFINE_LIST(role_lines, struct role_line);
struct role_report {
	struct role_lines roles;
};
extern const struct field role_line_fields[], role_report_fields[];

int rundir_roles(struct arena *a, const char *run_dir, struct role_lines *out, struct err *e);

struct log_cursor {
	int64_t tail;   /* start this many lines before the end of the current file; -1: at its
	                   beginning */
	uint64_t inode; /* 0: not started */
	int64_t offset;
	struct str text;
};
extern const struct field log_cursor_fields[];

/* Puts the next bytes, at most LOG_CHUNK_BYTES, into c->text (in `a`; empty at the end) and
 * advances the cursor, also across rotations. */
int rundir_log(struct arena *a, const char *run_dir, struct log_cursor *c, struct err *e);

#endif
