/* An operation is a change of a project that the data center carries out by itself: a deploy, a
 * rollback, a project's snapshot, restore or removal, or a turn of its failover switch. A copy is a
 * deploy. Plain data.
 *
 *     operation/<account>/<project>/<number>    struct operation; the last few stay
 *     operation-request/<account>/<project>     struct operation_request, while one runs
 *
 * Invariants. test/projects checks them after each step.
 *
 * 1. Before the hand-over nothing that runs has changed. After it, nothing depends on the client or
 *    on one node: whichever manager drives the operation goes on from its record (deploy/run.h).
 * 2. One runs at a time, in order. It has the project's lock, for which clients queue
 *    (store/project/queue.c), and the leader refuses the commands of an earlier driver
 *    (store/cmd/operation.c).
 * 3. It has its author's rights, since its driver sends ordinary requests as that author
 *    (docker/operation_auth.c). Only what must not be left halfway falls back on the account's,
 *    and then it undoes no more than its record says that it has done.
 * 4. Its target is fixed at the hand-over, and a repeated command follows it
 *    (tool/deploy/stages.c).
 * 5. A migration is done only for the data that it ran on.
 * 6. A release is what was deployed (store/project/releases.c).
 *
 * It passes the phases of its kind in order, and may skip some. A failure or a cancellation in a
 * phase before the bar leads to going-back, and from there to gone-back.
 *
 *     deploy      verifying copying saving rolling-out checking finishing | done
 *     rollback    verifying saving rolling-out checking finishing | done
 *     restore     staging stopping saving switching | installing rolling-out checking
 *                 finishing done
 *     snapshot    saving | done
 *     remove      | removing done
 *     failover    gathering replicating | done
 *
 * It ends as failed in place of done or gone-back if the project does not work at its end, and
 * there is nothing better to run. The services then have the specs of one release, or of a first
 * deploy. */
#ifndef MODEL_OPERATION_H
#define MODEL_OPERATION_H

#include "model/project/project.h"

#define KEY_OPERATION         "operation"
#define KEY_OPERATION_REQUEST "operation-request"

#define OPERATIONS_KEPT        5 /* of one project */
#define OPERATION_SERVICES_MAX 500
#define OPERATION_REQUEST_MAX  (2 * RELEASE_SPECS_MAX) /* bytes */
#define OPERATION_PROGRESS_MAX (1 << 20)               /* likewise */
#define OPERATION_LINES_MAX    200                     /* then the oldest leave its log */
#define OPERATION_LINE_MAX     400                     /* bytes */

/* The numbers of these enumerations are stored. */
enum operation_kind {
	OPERATION_DEPLOY = 1,
	OPERATION_ROLLBACK,
	OPERATION_RESTORE,
	OPERATION_SNAPSHOT,
	OPERATION_REMOVE,
	OPERATION_FAILOVER,
	OPERATION_KINDS
};

enum operation_phase {
	PHASE_VERIFYING = 1,
	PHASE_COPYING,
	PHASE_STAGING,
	PHASE_STOPPING,
	PHASE_SAVING,
	PHASE_SWITCHING,
	PHASE_INSTALLING,
	PHASE_ROLLING_OUT,
	PHASE_CHECKING,
	PHASE_FINISHING,
	PHASE_REMOVING,
	PHASE_GATHERING,
	PHASE_REPLICATING,
	PHASE_GOING_BACK,
	PHASE_DONE,
	PHASE_GONE_BACK,
	PHASE_FAILED,
	OPERATION_PHASES
};

enum step_action {
	ACTION_NONE,
	ACTION_CREATE,
	ACTION_UPDATE,
	ACTION_RESTART,
	ACTION_RUN,
	ACTION_REMOVE,
	STEP_ACTIONS
};

/* deploy/rollout.h has their transitions. */
enum step_state {
	STEP_WAITING,
	STEP_SENDING,
	STEP_BEGUN,
	STEP_STARTED,
	STEP_READY,
	STEP_DONE,
	STEP_FAILED,
	STEP_STATES
};

enum line_kind {
	LINE_NEWS,    /* for whoever watches */
	LINE_DETAIL,  /* only for the list of what has happened */
	LINE_OUTPUT,  /* of `task`, which needs the right to its log */
	LINE_JOB_END, /* news, before which a client shows the end of the log of `task` */
	LINE_KINDS
};

/* --- what is asked for --- */

/* The files that a writable bind is to get (deploy/checkout.h). */
struct operation_checkout {
	struct str live, version;
	bool changes;        /* any file, so that the services which bind it restart */
	struct str digest;   /* of the checkout that the client has stored; empty: there is none */
	struct strs deleted; /* of a copy, which has none stored: the paths that the plan names */
};
DEFINE_LIST(operation_checkouts, struct operation_checkout);

struct operation_directory {
	struct str path;
	uint32_t uid, gid;
};

struct operation_request {
	struct deploy_begin deploy; /* its `snapshot` is the label for those of `volumes` */
	int64_t timeout_ms;
	struct strs volumes;      /* of which it takes snapshots, or which it removes */
	struct strs untouched;    /* services that it does not see */
	struct pairs https_ports; /* by service: that of its own web server, for advice */

	struct operation_checkouts checkouts;
	struct str origin; /* the project's directory in the tree, if Compose has used it */
	struct strs overwrites;
	uint32_t folder;
	bool prune;

	bool failover; /* what the switch is to be */
	struct project_restore restore;
	struct project_copy copy;
	struct raw copy_writer; /* a spec that binds data, if the copy needs a volume for that */
	LIST_OF(struct operation_directory) copy_directories;
	struct str unknown;
};
extern const struct field operation_request_fields[];

/* --- how far it has come --- */

/* The change of one service. */
struct operation_step {
	struct str service, name; /* in the data center; in the Compose file */
	int64_t action, state;
	int64_t version; /* that the service had when this began to send its spec */
	bool is_sent, restarts;
	bool in_the_way; /* the present service must go before its successor starts */

	/* A service that hands something over keeps it in a first step, and leaves it in a last. */
	bool keeps_routes, keeps_networks, is_last;

	/* The service before the rollout. */
	bool existed, ran;
	bool had_open_port, had_closed_port;
	int64_t newest_task; /* its version */

	struct str task;    /* of a job, while it runs */
	struct str message; /* what it waits for */
};
DEFINE_LIST(operation_steps, struct operation_step);

struct operation_line {
	struct field_time time;
	int64_t kind;
	struct str text, task;
};

/* What the operation has done with its author's rights. The author has written the request, so the
 * way back takes what it undoes from here. */
struct operation_done {
	struct strs snapshots; /* VOLUME@LABEL of those that the data center has accepted */
	struct strs stopped;   /* ids of the containers of `docker compose up` that ran */
	struct strs created;   /* names of services */
	bool wrote_files;
	struct str unknown;
};

/* Its driver writes all of this at once. */
struct operation_progress {
	int64_t phase;
	struct str activity; /* what takes long now */
	struct str error;
	bool has_begun;  /* it may have changed services */
	bool as_account; /* its author may not take it to its end */
	int64_t release; /* that is current once it has finished */

	struct operation_done done;
	struct operation_steps steps;
	struct operation_steps failed;      /* those for which it goes back */
	struct strs checked_out, refreshed; /* live paths; those whose files have changed */
	struct strs removed;                /* the services, once it goes back */
	struct strs answered;               /* the routes that worked before, as HOST/PATH */

	struct str snapshot;   /* the label of those that it has taken */
	struct strs snapshots; /* as VOLUME@LABEL */

	struct strs warnings;
	LIST_OF(struct operation_line) log;
	int64_t lines_dropped;
	struct str unknown;
};
extern const struct field operation_progress_fields[];

/* As in a request of that author. */
struct operation_author {
	struct str login; /* of the user, or else of the account */
	struct str user_id, key, roles, actor, address;
};

struct operation {
	struct str account, project;
	int64_t number, kind;
	int64_t target;         /* the release to which it returns, or 0 */
	struct str fingerprint; /* by which a client knows its own command again */
	struct str client;      /* which had the lock until the hand-over */
	struct operation_author author;
	struct field_time began, ended;

	struct str node; /* of its driver */
	int64_t term;    /* grows with each driver */
	int64_t version; /* grows with each change */

	struct str cancelled_by;
	bool watched;   /* a client has seen its end */
	bool dismissed; /* its failure is no problem any more */
	struct operation_progress progress;
	struct str unknown;
};
extern const struct field operation_fields[];
extern const struct field operation_head_fields[]; /* of its progress, only phase and error */

struct str operation_key(struct arena *a, struct str account, struct str project, int64_t number);
struct str operation_request_key(struct arena *a, struct str account, struct str project);
/* The holder of the project's lock while it runs. */
struct str operation_holder(struct arena *a, const struct operation *op);

const char *operation_kind_name(int64_t kind);
const char *operation_noun(int64_t kind); /* for a sentence */
const char *operation_phase_name(int64_t phase);
const char *step_action_name(int64_t action);
int64_t operation_kind_named(struct str name); /* 0: none */

int64_t operation_phase_after(int64_t kind, int64_t phase); /* with `phase` 0, the first */
bool operation_may_go_back(int64_t kind, int64_t phase);
bool operation_may_pass(int64_t kind, int64_t from, int64_t to);

static inline bool operation_has_ended(const struct operation *op)
{
	return op->progress.phase >= PHASE_DONE;
}

/* As the API shows it, with the log from line `first` on. `node` is the name of its driver's. */
struct operation_view {
	struct str node;
	int64_t first;
	bool with_output;
};
struct str operation_json(struct arena *a, const struct operation *op, struct operation_view view);

/* --- payloads of commands --- */

struct operation_begin {
	struct str project, holder; /* which has the project's lock */
	struct str kind, fingerprint;
	struct operation_request request;
	/* Set by the API. */
	struct operation_author author;
};
extern const struct field operation_begin_fields[];

/* Names the driver that sends something. */
struct operation_fence {
	struct str project;
	int64_t number, term;
};
extern const struct field operation_fence_fields[];

struct operation_report {
	struct operation_fence fence;
	struct operation_progress progress;
};
extern const struct field operation_report_fields[];

struct operation_command {
	struct operation_fence fence;
	uint32_t cmd;
	struct str payload;
};
extern const struct field operation_command_fields[];

struct operation_mark {
	struct str project;
	int64_t number;
	bool cancelled, watched, dismissed;
};
extern const struct field operation_mark_fields[];

#endif
