/* Something that is wrong, as `triton status`, the portal, the metrics and the alerts show it
 * (api/problem/list.h). Plain data. */
#ifndef MODEL_PROBLEM_H
#define MODEL_PROBLEM_H

#include "base/arena.h"
#include "codec/field.h"

/* These numbers are stored. A notice is shown, but never sent to a receiver of alerts. */
enum problem_level { PROBLEM_NOTICE = -1, PROBLEM_WARNING, PROBLEM_CRITICAL };

/* How long a problem must last before it is sent. */
enum problem_wait {
	WAIT_USUAL,
	WAIT_NONE, /* it does not end by itself */
	WAIT_LONG, /* it is planned, or is being repaired */
	WAIT_BRIEF,
	WAIT_FOR_CAUSE, /* it follows from another, and is not sent while that lasts */
};

#define PROBLEM_NODE_DOWN    "node" /* a type; the node's other problems are unknown meanwhile */
#define PROBLEM_LEFT_OUT     "list" /* a kind; it stands for further problems of its type */
#define PROBLEM_PROJECT_DOWN "down" /* a type that only alerts have */
#define PROBLEM_LOST_WRITES  "lost-writes" /* a type */

/* The type and the object identify it. Its text may change while it lasts. */
struct problem {
	struct str account;    /* empty: it concerns operators only */
	struct str kind, name; /* of the object, such as "service"; the name may be empty */
	struct str text;       /* the cause and the remedy */
	struct str type, severity;
	int64_t level, wait;
	int64_t since_ns;   /* of a project that is down; 0: unknown */
	struct str project; /* of a service none of whose tasks runs */
};
DEFINE_LIST(problems, struct problem);
extern const struct field problem_fields[];

struct str problem_severity(int64_t level);
/* "Service web of account ann" */
struct str problem_subject(struct arena *a, const struct problem *p);

#endif
