/* The half of `triton deploy` that reads the folder and talks to the data center; release.h has
 * the other. It ends with the hand-over of an operation (model/project/operation.h), which it only
 * watches. Everything here blocks. What is wrong with the project goes to `findings`, so that all
 * of it is reported at once; an error means that the work cannot go on. */
#ifndef TOOL_DEPLOY_DEPLOY_H
#define TOOL_DEPLOY_DEPLOY_H

#include "admin/client_code.h"
#include "deploy/run.h"
#include "tool/deploy/release.h"
#include "tool/profile.h"
#include "tool/request.h"
#include "volume/sync/client.h"

struct deploy {
	struct admin admin;
	struct arena *a; /* that of `admin` */
	struct strs files, profiles, env_files, overwrites;
	const char *name, *timeout, *to, *repeated;
	bool dry_run, yes, rollback, no_snapshot, prune, pull;
	int64_t timeout_ms;

	const char *directory;  /* the project's */
	const char *top;        /* to which remembered paths are relative */
	struct strs files_read; /* by Compose */
	bool has_override;      /* Compose has added the second of those by itself */
	struct project project;
	struct remote dc;
	struct findings findings;

	struct json *inputs; /* inputs.c */
	const char *lacking_env_file;
	struct str compose_said;
	uint32_t folder_id;
	bool found_listener; /* on a port that is to be published */
	struct json *hosts;  /* by service: the names that the door will serve, as it has said */

	struct {
		struct strs named;     /* on the command line */
		struct json *services; /* those of the file that it deploys; NULL: all */
		struct json *left_out; /* the last specs of the others */
	} subset;
	struct json *tools; /* tools.c: by service, "volumes" with the binds that are sent */
	LIST_OF(struct folder *) checkouts; /* of the writable paths */
	struct strs deletions, deleted;     /* sentences for the plan; the paths */
	struct strs overwritten;            /* those of `overwrites` that name a file */

	int64_t release;     /* to which it returns, or 0 */
	bool restores;       /* it takes the data back too */
	bool without_folder; /* it reads only the name there: a rollback, and `triton project` */
	bool restores_files; /* the bound data among it, so no version is checked out */
	struct {
		const char *from, *label; /* as given to --from; its part after '@', or NULL */
		const struct json
			*source;      /* as `triton project show` has it, if it is to be copied */
		struct json *volumes; /* the source of each new one */
		bool is_public, lacks_password;
		const char *password; /* if this deploy has made it */
	} copy;
	struct {
		bool is_known, has_project;
	} tree;

	const struct json *cost; /* as store/project/cost.h has it, or NULL */

	struct str fingerprint;       /* of the command and what it would deploy */
	const struct json *operation; /* that it has followed, as it has ended */
	struct strs addresses;        /* which that has left */

	/* If a node runs the command for the portal: it says everything into `said`, waits for no
	 * other command, and ends with the hand-over. */
	struct served_return *served;
	struct buf *said;

	/* These two outlast an attempt. */
	struct {
		const char *token;
		bool is_held;
		pid_t keeper;
		int pipe;
	} lock;
	struct {
		int attempts;    /* that are over */
		int64_t known;   /* the last operation that had ended when the command began */
		int64_t release; /* that a rollback has chosen */
	} turn;
};

static inline bool deploy_has_tree(const struct deploy *d) /* an operator's account has none */
{
	return d->dc.history.state.has_tree;
}

int deploy_run(struct deploy *d, struct err *e); /* command.c: all of it, once its flags are read */

/* --- stages.c --- */

int deploy_timeout_read(struct deploy *d, struct err *e);
int deploy_account_choose(struct admin *c, struct err *e);
struct remote deploy_remote(struct admin *c);
int deploy_project_read(struct deploy *d, struct err *e); /* its stack and its record */
/* That, for d->name or the folder's project. Unless it is a rollback, it also reads the folder. */
int deploy_survey(struct deploy *d, struct err *e);

/* Calls `attempt` again, with `d` as it was at first, whenever that fails with ESTALE. */
int deploy_attempts(struct deploy *d, int (*attempt)(void *ctx, struct err *e), void *ctx,
                    struct err *e);
/* Takes a place in the project's queue, if another command is at work. */
int deploy_queue(struct deploy *d, struct err *e);
/* The operation that this very command has begun earlier, by d->fingerprint; or 0. */
int64_t deploy_repeats(const struct deploy *d);
int deploy_turn_await(struct deploy *d, struct err *e); /* ESTALE if it has had to wait */
/* Asks unless `question` is NULL, and takes the lock. ESTALE if the plan no longer holds. */
int deploy_lock_confirmed(struct deploy *d, const char *question, struct err *e);
void deploy_release(struct deploy *d); /* its lock and its session with the tree */

/* --- handover.c --- */

struct operation_request deploy_request(struct deploy *d); /* what all kinds have */
/* Has the data center carry it out, and follows that. */
int deploy_hand_over(struct deploy *d, enum operation_kind kind, struct operation_request *q,
                     struct err *e);
/* Follows one to its end, and says what has become of the project. It fails unless that is done. */
int deploy_follow(struct deploy *d, int64_t number, struct err *e);
const char *operation_outcome(const struct json *operation);  /* as --json has it */
const char *operation_undo_label(const struct json *restore); /* or "" */
int operation_mark(struct deploy *d, int64_t number, const char *mark, struct err *e);

/* --- watch.c --- */

struct job_output {
	const char *task;
	int64_t seen_ms, read_ms;
	size_t shown; /* lines */
};

struct watcher { /* zeroed, but for `d` */
	struct deploy *d;
	int64_t lines; /* of the operation's log, that it has seen */
	int64_t said_ms;
	const char *activity; /* that it has shown last */
	LIST_OF(struct job_output) jobs;
};
/* Shows what is new in the operation, which has its log from w->lines on. */
void watcher_show(struct watcher *w, const struct json *operation);
int operation_watch(struct deploy *d, int64_t number, struct err *e); /* sets d->operation */

/* --- site_check.c --- */

int sites_verify_here(struct deploy *d, struct err *e);

/* --- copy.c; nothing happens for a project that is no copy --- */

/* Reads the source, and takes its inputs. */
int copy_survey(struct deploy *d, struct err *e);
void copy_plan(struct deploy *d, const struct json *release);
/* Warns that a snapshot of a copy is backed up. `shown` is as in `triton project show`. */
bool copy_has_lost_writes(const struct deploy *d); /* which a failover has left behind */
void copy_snapshot_note(struct deploy *d, const struct json *shown);
void copy_request_fill(struct deploy *d, struct operation_request *q);

/* --- copy_password.c --- */

void copy_password_choose(struct deploy *d); /* sets project.password_secret */
bool copy_password_guards(const struct deploy *d, const struct json *spec);
struct source_file copy_password_make(struct deploy *d); /* and shows it */

/* --- compose.c --- */

/* Fills the project's name and file, and d->directory. Its warnings go to d->compose_said. */
int compose_read(struct deploy *d, struct err *e);
/* The file again, with its paths as they are written. */
struct json *compose_read_unresolved(struct deploy *d, struct err *e);
struct json *compose_read_all_profiles(struct deploy *d, struct err *e);
struct json *compose_read_all_unresolved(struct deploy *d, struct err *e);
/* The model without the override file that Compose has added; NULL if that adds no port. */
struct json *compose_read_base(struct deploy *d);
/* False if the files surely lack this key, which saves a run of Compose. */
bool compose_may_have(struct deploy *d, const char *key);
/* As text, with its variables' names in place of their values; NULL if Compose cannot give that. */
const char *compose_read_as_written(struct deploy *d);
/* A model in which the services still have their `env_file`; NULL if Compose cannot give that. */
struct json *compose_read_env_files(struct deploy *d);
/* The name that Compose would give a project in this directory whose file has none. */
const char *compose_default_name(struct deploy *d);
/* Returns whether the working directory is in a project's folder. It then fills the project's name,
 * and its file with all profiles if Compose can read that. It needs only d->a and d->findings. */
bool compose_project_find(struct deploy *d);
/* As Compose finds it in the environment or in .env. `*value` is NULL if it is not set. */
int compose_variable(struct deploy *d, const char *name, const char **value, struct err *e);

/* --- inputs.c --- */

/* Takes the flags that were not given from the last deploy. Returns 1 if there were any, 0, or -1.
 */
int inputs_recall(struct deploy *d, struct err *e);
/* Fills d->inputs, and refuses a folder that lacks variables or services. */
int inputs_check(struct deploy *d, struct err *e);
void inputs_add_data(struct deploy *d);                      /* once the sources are known */
int inputs_check_line_ends(struct deploy *d, struct err *e); /* of .env or --env-file */
bool env_file_has_cr_lines(struct str text);
bool inputs_have_new_flags(const struct deploy *d);
void env_file_names(struct arena *a, struct str text, struct strs *names);

const char *git_commit(struct deploy *d); /* "" without one */
void stale_checkout_note(struct deploy *d);

/* --- check.c --- */

/* Without the mounts and the password that the deploy has yet to make, and the ports that it will
 * free. */
struct json *spec_checkable(struct deploy *d, const struct json *spec);
/* Adds what the data center would refuse or warn of. */
int release_check(struct deploy *d, const struct json *release, struct err *e);
void lost_volumes_refuse(struct deploy *d, const struct json *release);
const char *own_https_port(struct deploy *d, const char *key);

/* --- history.c --- */

/* The specs to which --rollback returns, which may be none. Sets d->release. */
const struct json *history_release_before(struct deploy *d, struct err *e);
/* Has the deploy before the last one of a project of 0.6.0 become its first release. */
void history_take_over(struct deploy *d, struct deploy_begin *q);

/* --- lock.c --- */

int lock_request(struct deploy *d, struct err *e); /* it gets the lock, or a place in the queue */
int lock_await(struct deploy *d, struct err *e);
void lock_release(struct deploy *d);

/* --- images.c --- */

int images_look(struct deploy *d, struct err *e); /* at those that the account has now */
int images_make(struct deploy *d, struct err *e); /* builds and pulls */
int images_pin(struct deploy *d, struct err *e);

/* --- files.c --- */

/* "./conf", "../shared" or ".", which is the same on every laptop. */
const char *path_relative(struct deploy *d, const char *path);
int files_survey(struct deploy *d, struct err *e); /* fills the project's sources */
/* Compares them with the data center, once the images are known. */
void files_compare(struct deploy *d);
/* The same for the versions of a release that has run before. */
void files_compare_release(struct deploy *d, const struct json *release);

/* --- subset.c --- */

/* Once the inputs are checked: sets project.only, and hides the other services. Every deploy
 * calls it, for the host names that an earlier one has put off. */
int subset_choose(struct deploy *d, struct err *e);
void subset_plan(struct deploy *d, struct plan *plan);

/* --- tools.c --- */

void tools_find(struct deploy *d); /* fills d->tools */
/* Adds their sources, after those of the services. */
int tools_survey(struct deploy *d, struct err *e);
/* Once a tool's source is compared: whether this deploy has to send it. */
bool tool_source_is_due(const struct source_file *s);
void tools_plan(struct deploy *d, struct plan *plan);

/* --- owners.c and upload.c (folder.h) --- */

void owners_choose(struct deploy *d);

bool project_wants_volume(const struct deploy *d);
bool project_leaves_tree(const struct deploy *d); /* its bound data is about to move to that */
/* Gives the sources their final versions, and `q` the checkouts of the writable paths. */
int files_upload(struct deploy *d, const struct json *release, struct operation_request *q,
                 struct err *e);
void checkouts_plan(struct deploy *d, struct plan *plan);

/* --- tree.c --- */

bool tree_exists(const struct deploy *d);
int tree_open(struct deploy *d, struct err *e); /* to look; it creates nothing */
const char *tree_live_path(struct deploy *d, const char *relative);
/* Where the source has that path, while the project is about to be copied; else `live`. */
const char *tree_source_path(struct deploy *d, const char *live);
/* Returns a bit for each sync_writer of the files at and below it, or -1. */
int tree_writers(struct deploy *d, const char *path, struct err *e);

/* --- origin.c --- */

/* Once the sources are known: sets d->stack.folder, or notes why the data stays in the tree. */
int origin_survey(struct deploy *d, struct err *e);

/* --- layout.c --- */

/* Notes which service would get a volume over the network. With the `holder` of the lock, the data
 * center also keeps the homes that it has chosen, for the rest of the deploy. */
int layout_ask(struct deploy *d, const struct plan *plan, const char *holder, struct err *e);
/* Sets d->cost, and refuses what the account's limits will not hold. */
int cost_ask(struct deploy *d, const struct plan *plan, struct err *e);

/* --- prepare.c; no service changes --- */

/* Whether its code may get rights that other users lack, so that it must not trust their files. */
bool deploy_needs_proof(struct deploy *d);
/* Creates what the release refers to. */
int deploy_prepare(struct deploy *d, const struct json *release, struct operation_request *q,
                   struct err *e);

/* --- differences.c --- */

void differences_note(struct deploy *d, const struct plan *plan);

/* --- data_notes.c --- */

void running_migrations_note(struct deploy *d, const struct plan *plan);
void removed_data_note(struct deploy *d, const struct plan *plan);
void mount_changes_note(struct deploy *d, const struct plan *plan);

/* --- route_notes.c --- */

/* The routes that lose their password or their list of addresses. */
void opened_routes_note(struct deploy *d, const struct plan *plan);

/* --- show.c --- */

/* One line without control characters: to the standard output, or with --json the standard error.
 */
__attribute__((format(printf, 2, 3))) void deploy_say(const struct deploy *d, const char *format,
                                                      ...);
void show_sending(struct deploy *d, const char *path, int64_t bytes); /* if that takes a while */
void show_refusals(struct deploy *d);
void show_notes(struct deploy *d, size_t shown); /* but for the first so many */
void show_public(struct deploy *d,
                 const struct plan *plan); /* the names and ports that come and go */
void show_plan(struct deploy *d, const struct plan *plan);
void show_snapshots(struct deploy *d); /* of d->operation, which has failed */
struct strs show_addresses(struct deploy *d);
void show_json(struct deploy *d, const struct plan *plan, const char *outcome,
               struct strs addresses, const char *error);

#endif
