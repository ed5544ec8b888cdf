/* Carries an operation (model/project/operation.h) from the phase in its record to its end.
 * Everything blocks.
 *
 * It acts through the API of the data center, and reports its progress before each change that must
 * not happen twice. So any manager can go on where another has stopped.
 *
 *     run.c        the loop over the phases, and the log
 *     phases.c     those of a deploy, a snapshot and a removal, and the way back
 *     restore.c    those of a restore
 *     failover.c   those of the failover switch
 *     steps.c      carries out what rollout.h decides
 *     files.c      applies checkouts, and takes them back
 *     sites.c      asks the door for the project's sites
 *     volumes.c    takes snapshots, and follows restores */
#ifndef DEPLOY_RUN_H
#define DEPLOY_RUN_H

#include "deploy/remote.h"

struct run {
	struct remote dc;     /* its arena and what it has read last for one phase */
	struct arena lasting; /* of the next three */
	struct operation op;
	struct operation_request request;
	const char *holder; /* of the project's lock */

	/* After a failure of one of these two, this driver may do no more. */
	int (*report)(struct run *r, struct err *e);          /* stores op.progress */
	int (*wait)(struct run *r, int ms, struct err *e);    /* and reads op.cancelled_by */
	int (*door_dial)(void *run, int port, struct err *e); /* or NULL, and it connects to: */
	struct str door_address; /* of a node, unless the door has its own */

	bool is_resumed; /* a request of this phase may have been sent before */
	bool is_denied;  /* dc.open sets it if the author may not make the request */

	/* private */
	const struct json *goal;
	bool is_stopped, is_dirty;
	int64_t reported_ms;
	int64_t outage_ms; /* since when the phase has been failing for an outage, or 0 */
};

/* Returns 0 once its end is reported, whichever that is. Otherwise another driver must go on. */
int operation_run(struct run *r, struct err *e);
/* Only the check of its sites, for a deploy that changes nothing. */
int sites_verify(struct run *r, struct err *e);

/* --- for the files above: run.c --- */

/* A phase returns the one to pass to, 0 for the next of its kind, or -1. */
typedef int phase_fn(struct run *r, struct err *e);

/* How the kinds of operation differ, besides in their phases (model/project/operation.h). */
struct run_kind {
	phase_fn *save;
	/* Undoes what is its own, before the services go back. Unless it returns 0, that is all. */
	phase_fn *go_back;
	bool returns; /* to the specs of a release */
	/* It stops all services and exchanges their data. From then on, it must get to its end. */
	bool exchanges_data;
	int64_t deciding_phase; /* whose last request cannot be undone, or 0 */
};
const struct run_kind *run_kind(const struct run *r);

struct str run_keep(struct run *r, struct str text); /* in r->lasting */
void run_log(struct run *r, enum line_kind kind, const char *task, struct str text);
#define run_say(r, ...)    run_log(r, LINE_NEWS, "", arena_printf((r)->dc.a, __VA_ARGS__))
#define run_detail(r, ...) run_log(r, LINE_DETAIL, "", arena_printf((r)->dc.a, __VA_ARGS__))
/* Adds to a list of op.progress.done. */
void run_note_done(struct run *r, struct strs *list, struct str what);
void run_warn(struct run *r, struct str text); /* for the notes of the client's JSON */
void run_set_activity(struct run *r, struct str text);
/* Adds to op.progress.error. It ends as failed if it reaches its last phase with one. */
void run_blame(struct run *r, const char *text);
/* The last lines that a task has printed. */
void run_log_output(struct run *r, const char *key, const struct json *task);

int run_report(struct run *r, struct err *e);
/* Reports what is new, and waits. ECANCELED if the operation is to go back. */
int run_pause(struct run *r, int ms, struct err *e);
/* Whether the error is no verdict on the request, so that the phase must end with it. */
bool run_is_interrupted(const struct run *r, const struct err *e);
/* POST to the project, with the lock's holder added to `body`. */
struct json *run_post(struct run *r, const char *below, struct json *body, struct err *e);

/* --- phases.c --- */

phase_fn phase_verify, phase_copy, phase_save, phase_roll_out, phase_check, phase_finish,
	phase_remove, phase_go_back;
phase_fn snapshot_save, snapshot_go_back;
int deploy_record_begin(struct run *r, struct err *e);

/* --- restore.c --- */

phase_fn restore_stage, restore_stop, restore_save, restore_switch_over, restore_install,
	restore_go_back;

/* --- failover.c --- */

phase_fn failover_gather, failover_replicate, failover_go_back;

/* --- steps.c --- */

/* Gives the services the specs of `release`, or with 0 those of r->goal. */
int steps_run(struct run *r, int64_t release, bool is_undo, struct err *e);
/* Whether this container of `docker compose up` belongs to the spec. */
bool compose_container_is_of(const struct json *container, const struct json *spec);
int container_request(struct remote *dc, const char *method, const char *id, const char *suffix,
                      struct err *e);

/* --- files.c --- */

/* Returns 1 if this rollout has changed files that the service binds, 0, or -1. */
int files_check_out(struct run *r, const struct json *spec, bool is_undo, struct err *e);
int files_finish(struct run *r, struct err *e); /* those that no service has needed */

/* --- sites.c --- */

void sites_note_answering(struct run *r);
/* Returns 1 if a site fails that has answered before, -1 if another does, or 0. */
int sites_check(struct run *r, bool has_changed, struct err *e);
int sites_recheck(struct run *r, struct err *e); /* after going back */
/* A hash of what the tasks of the service have printed and written so far. */
uint64_t service_activity(struct remote *dc, const struct json *service);

/* --- volumes.c --- */

const char *snapshot_label(struct arena *a, const char *prefix, int64_t time_ns);
/* Sets op.progress.snapshot, which for an automatic label may be a later one. */
int snapshots_take(struct run *r, struct strs volumes, const char *label, struct err *e);
int snapshots_take_together(struct run *r, struct strs volumes, const char *label, struct err *e);
/* Deletes those with this label that the operation has taken. */
void snapshots_discard(struct run *r, const char *label);
/* Fails if a staged restore can no longer switch, because it has failed or a failover has taken its
 * place. */
int restores_check_staged(struct run *r, struct strs volumes, struct err *e);
/* Waits until the restore of each volume has "staged" or "installed". */
int restores_await(struct run *r, struct strs volumes, const char *goal, struct err *e);

#endif
