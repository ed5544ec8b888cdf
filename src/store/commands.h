/* The table of commands: every change of the state goes through one of these functions, once, on the leader, inside
 * the open write transaction. What it wrote is the log entry. */
#ifndef STORE_COMMANDS_H
#define STORE_COMMANDS_H

#include "model/command.h"
#include "store/txn.h"

/* What a running command sees. */
struct command_env {
	struct txn   *t;
	struct arena *a;                              /* lives until the reply was sent */
	struct str    account;                        /* the caller's login */
	struct str    actor;                          /* login of the operator who acts as `account` or has named it; else empty */
	bool          operator_;                      /* the caller is an operator */
	bool          from_node;                      /* sent by this machine's node or serve role, not for a client */
	bool          from_worker;                    /* the link's node is one; `account`, `actor` and the flags above are only its claims */
	struct str    node;                           /* id of the node whose role or client asks */
	int64_t       server;                         /* that node is the leader: its id in the log; else 0 */
	int64_t       revision;                       /* the index this batch will have */
	int64_t       now_ns;                         /* base/agreed_time.h */
	int64_t      *event_n;                        /* events written in this batch so far */
	uint64_t    (*random)(void *ctx);             /* so that a simulation can replay */
	void         *random_ctx;
	struct strs   roles;                          /* ids of the calling user's active roles */
	const struct user_command *caller;            /* that user and the request, for the gate; else NULL */
	struct str    operation_of;                   /* the project whose operation has sent it (model/project/operation.h); else empty */
	bool          nested;                         /* it runs within a command, at whose end the gate judges both */
	struct str    returns_to;                     /* while a volume returns to files on this node, which its account may be leaving */
	const struct task_placement *placement;       /* while a task's container is created (store/service/task.h) */
};

/* `in` is the decoded payload. Returns 0 and `*result` (a record, may stay empty; lives in c->a), or -1. */
typedef int (*command_fn)(struct command_env *c, void *in, struct str *result, struct err *e);

enum {
	FROM_NODE = 1,                                /* clients may not send it */
	MAKES     = 2,                                /* more of what an account can have only so much of. Not a start, a stop or a removal: they must go on */
	TAKES     = 4,                                /* of these, what can take more of what an operator limits */
	WORKER_MAY    = 0x100,                        /* a worker may send it, about what is its own (store/node/worker_commands.c) */
	MANAGERS_ONLY = 0x200,                        /* it may not: the default, spelled out for a FROM_NODE */
};

struct command_def {
	int                 cmd;
	const struct field *in;
	size_t              in_size;
	command_fn          fn;
	unsigned            flags;
};
const struct command_def *command_find(int cmd);      /* NULL when unknown */

#define ACCOUNT_HELD_MAX (256ll << 20)                /* bytes of records in the state: 100,000 small ones (txn_held()); operators have no limit */

/* Decode, run, undo on failure. -1 with `e` leaves the transaction as it was (unless t->broken). EINPROGRESS: run it again (store/books.h). */
int command_run(struct command_env *c, int cmd, struct str payload, struct str *result, struct err *e);

#endif
