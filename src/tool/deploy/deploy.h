/* The half of `triton deploy` that reads the folder and talks to the data center; plan.h has the
 * other. Everything here blocks. What is wrong with the project goes to `findings`, so that all of
 * it is reported at once; an error means that the work cannot go on. */
#ifndef TOOL_DEPLOY_DEPLOY_H
#define TOOL_DEPLOY_DEPLOY_H

#include "tool/deploy/plan.h"
#include "tool/request.h"
#include "volume/sync/client.h"

struct deploy {
	struct admin admin;
	struct arena *a; /* that of `admin` */
	struct strs files, profiles, env_files;
	const char *name, *timeout, *repeated;
	bool dry_run, yes, rollback, no_snapshot;
	int64_t timeout_ms;

	const char *directory;  /* the project's */
	struct strs files_read; /* by Compose */
	struct project project;
	struct stack stack;
	struct findings findings;
	struct strs snapshots; /* that were taken, as VOLUME@NAME */
	bool connected;

	/* Up to three releases. "previous" is that of --rollback. A deploy that has not ended is on
	 * its way from "base" to "goal". */
	struct json *history;
	struct {
		const char *token;
		pid_t keeper;
		int pipe;
	} lock;
	struct {
		struct sync_stream stream;
		const char *origin; /* the project's directory there, if Compose has used it */
	} tree;
};

/* --- compose.c --- */

/* Fills the project's name and file, and d->directory. */
int compose_read(struct deploy *d, struct err *e);
/* The file again, with its paths as they are written. */
struct json *compose_read_unresolved(struct deploy *d, struct err *e);
/* As Compose finds it in the environment or in .env. `*value` is NULL if it is not set. */
int compose_variable(struct deploy *d, const char *name, const char **value, struct err *e);

/* --- stack.c --- */

/* A GET outlasts an election or the restart of a node. An empty answer is null. */
struct json *deploy_get(struct deploy *d, struct arena *a, struct str target, struct err *e);
struct json *deploy_send(struct deploy *d, const char *method, struct str target,
                         const struct json *body, struct err *e);
struct str target_filtered(struct arena *a, const char *path, struct str filters);

int stack_read(struct deploy *d, struct err *e);
struct json *stack_read_services(struct deploy *d, struct arena *a, struct err *e);
/* Adds what the data center would refuse or warn of. */
int release_check(struct deploy *d, const struct json *release, struct err *e);

/* --- history.c --- */

struct json *history_read(struct deploy *d, struct err *e);
int history_write(struct deploy *d, struct err *e);

int stack_lock_take(struct deploy *d, struct err *e);  /* EBUSY */
int stack_lock_check(struct deploy *d, struct err *e); /* EBUSY: another deploy has taken over */
void stack_lock_release(struct deploy *d);

/* --- images.c --- */

int images_look(struct deploy *d, struct err *e); /* at those that the account has now */
int images_make(struct deploy *d, struct err *e); /* builds and pulls */
int images_pin(struct deploy *d, struct err *e);
void images_tidy(struct deploy *d, const char *in_use);

/* --- files.c --- */

/* A file or directory of this machine that goes to the account's tree. */
struct folder {
	struct str path;
	LIST_OF(struct sync_message) versioned; /* parents first, with digests */
	LIST_OF(struct sync_message)
	databases; /* they only seed a path that nothing has written to */
};

int files_survey(struct deploy *d, struct err *e); /* fills the project's sources */

/* --- tree.c --- */

int tree_open(struct deploy *d, struct err *e); /* to look; it creates nothing */
const char *tree_live_path(struct deploy *d, const char *relative);
const char *tree_version_path(struct deploy *d, const char *relative, const char *hash);
int tree_is_written(struct deploy *d, const char *path, struct err *e); /* 1, 0, -1 */

int tree_upload(struct deploy *d, struct err *e);
/* Puts the version's files at the live path. Returns 1 if that has changed any, 0, or -1. */
int tree_check_out(struct deploy *d, const char *version, const char *live, struct err *e);
void tree_tidy(struct deploy *d, const char *in_use);

/* --- prepare.c --- */

/* Creates what the release refers to, and takes the snapshots. No service changes. */
int deploy_prepare(struct deploy *d, const struct plan *plan, struct err *e);
/* Removes what neither the stack nor its history refers to, as far as the caller may. */
void deploy_tidy(struct deploy *d);

/* --- rollout.c --- */

enum rollout_kind {
	ROLLOUT_FRESH,
	ROLLOUT_RESUMED, /* an unchanged service may still be on its way */
	ROLLOUT_UNDO,    /* likewise; all steps begin at once, and go on if one fails */
};
int deploy_roll_out(struct deploy *d, const struct plan *plan, enum rollout_kind kind,
                    struct err *e);

/* Sends a request for each container of `docker compose up` that belongs to the spec. */
int compose_containers_do(struct deploy *d, const struct json *spec, const char *method,
                          const char *suffix, struct err *e);

/* --- show.c --- */

/* One line without control characters: to the standard output, or with --json the standard error.
 */
__attribute__((format(printf, 2, 3))) void deploy_say(const struct deploy *d, const char *format,
                                                      ...);
const char *words_join(struct arena *a, struct strs words); /* with commas */
void show_refusals(struct deploy *d);
void show_plan(struct deploy *d, const struct plan *plan);
/* Shows the lines of a task's log but for the first `*shown`, and counts them. */
void show_log(struct deploy *d, const char *key, const struct json *task, const char *tail,
              size_t *shown);
/* The last result of the health check of a task, if that was a failure. */
void show_failed_check(struct deploy *d, const char *key, const struct json *task);
void show_snapshots(struct deploy *d);
struct strs show_addresses(struct deploy *d);
void show_json(struct deploy *d, const struct plan *plan, const char *outcome,
               struct strs addresses, const char *error);

#endif
