/* The half of `triton deploy` that reads the folder and talks to the data center; plan.h has the
 * other. Everything here blocks. What is wrong with the project goes to `findings`, so that all of
 * it is reported at once; an error means that the work cannot go on. */
#ifndef TOOL_DEPLOY_DEPLOY_H
#define TOOL_DEPLOY_DEPLOY_H

#include "model/route_labels.h"
#include "tool/deploy/plan.h"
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
	struct project project;
	struct stack stack;
	struct findings findings;
	struct strs snapshots;      /* that were taken, as VOLUME@NAME */
	const char *snapshot;       /* that name */
	const char *first_snapshot; /* of the interrupted deploy whose place this one takes */
	bool connected;
	bool has_tree; /* an operator's account has none */

	struct json *inputs; /* inputs.c */
	const char *lacking_env_file;
	struct str compose_said;
	uint32_t folder_id;
	struct strs
		untouched; /* services whose profiles are not named; the deploy does not see them */
	bool found_listener; /* on a port that is to be published */
	struct json *hosts;  /* by service: the names that the door will serve, as it has said */

	LIST_OF(struct folder *) checkouts; /* of the writable paths */
	struct strs deletions, deleted;     /* sentences for the plan; the paths */
	struct strs overwritten;            /* those of `overwrites` that name a file */

	struct json *history; /* history.c */
	bool has_record;      /* otherwise the history and the lock are configs */
	bool uses_configs;    /* although the data center knows projects */
	bool resumes;         /* it takes the place of a deploy that has not ended */
	bool returning;       /* the plan at hand goes back, and with a record to `release` */
	int64_t release;
	bool restores;       /* it takes the data back too */
	bool restores_files; /* the bound data among it, so no version is checked out */
	struct {
		const char *from, *label; /* as given to --from; its part after '@', or NULL */
		const struct json
			*source;      /* as `triton project show` has it, if it is to be copied */
		struct json *volumes; /* the source of each new one */
	} copy;
	struct {
		const char *token;
		pid_t keeper;
		int pipe;
	} lock;
	struct {
		struct sync_stream stream;
		const char *origin; /* the project's directory there, if Compose has used it */
		bool is_known, has_project;
	} tree;
};

/* --- stages.c --- */

int deploy_timeout_read(struct deploy *d, struct err *e);
int deploy_account_choose(struct admin *c, struct err *e);
int deploy_project_read(struct deploy *d, struct err *e); /* its stack and its record */
/* That, for d->name or the folder's project. Unless it is a rollback, it also reads the folder. */
int deploy_survey(struct deploy *d, struct err *e);
int services_refresh(struct deploy *d, struct err *e);
/* Asks unless `question` is NULL, takes the lock, and checks that the plan still holds. */
int deploy_lock_confirmed(struct deploy *d, const char *question, struct err *e);
void deploy_on_interruption(const char *advice); /* NULL: it ends silently again */
/* Returns to the current release, and ends the deploy. */
int deploy_undo(struct deploy *d, const struct plan *failed, struct err *e);

/* --- copy.c; nothing happens for a project that is no copy --- */

/* Reads the source, and takes its inputs. */
int copy_survey(struct deploy *d, struct err *e);
void copy_plan(struct deploy *d, const struct json *release);
/* Warns that a snapshot of a copy is backed up. `shown` is as in `triton project show`. */
void copy_snapshot_note(struct deploy *d, const struct json *shown);
int copy_volumes_fill(struct deploy *d, struct err *e);

/* --- compose.c --- */

/* Fills the project's name and file, and d->directory. Its warnings go to d->compose_said. */
int compose_read(struct deploy *d, struct err *e);
/* The file again, with its paths as they are written. */
struct json *compose_read_unresolved(struct deploy *d, struct err *e);
struct json *compose_read_all_profiles(struct deploy *d, struct err *e);
/* As text, with its variables' names in place of their values; NULL if Compose cannot give that. */
const char *compose_read_as_written(struct deploy *d);
/* The name that Compose would give a project in this directory whose file has none. */
const char *compose_default_name(struct deploy *d);
/* As Compose finds it in the environment or in .env. `*value` is NULL if it is not set. */
int compose_variable(struct deploy *d, const char *name, const char **value, struct err *e);

/* --- inputs.c --- */

/* Takes the flags that were not given from the last deploy. Returns 1 if there were any, 0, or -1.
 */
int inputs_recall(struct deploy *d, struct err *e);
/* Fills d->inputs, and refuses a folder that lacks variables or services. */
int inputs_check(struct deploy *d, struct err *e);
bool inputs_have_new_flags(const struct deploy *d);
void env_file_names(struct arena *a, struct str text, struct strs *names);

const char *git_commit(struct deploy *d); /* "" without one */
void stale_checkout_note(struct deploy *d);

/* --- stack.c --- */

/* A GET outlasts an election or the restart of a node. An empty answer is null. */
struct json *deploy_get(struct deploy *d, struct arena *a, struct str target, struct err *e);
struct json *deploy_send(struct deploy *d, const char *method, struct str target,
                         const struct json *body, struct err *e);
struct str target_filtered(struct arena *a, const char *path, struct str filters);

int stack_read(struct deploy *d, struct err *e);
struct json *stack_read_services(struct deploy *d, struct arena *a, struct err *e);
void spec_networks_name(struct arena *a, const struct json *networks, struct json *spec);
void untouched_hide(const struct deploy *d, struct arena *a, struct json *by_name);
/* Without the mounts that the deploy has yet to make, and the ports that it will free. */
struct json *spec_checkable(struct deploy *d, const struct json *spec);
/* Adds what the data center would refuse or warn of. */
int release_check(struct deploy *d, const struct json *release, struct err *e);

/* --- history.c --- */

struct json *history_read(struct deploy *d, struct err *e);
bool history_is_same(const struct deploy *d, const struct json *now);
struct str project_target(struct deploy *d, const char *below);
/* The specs to which --rollback returns, which may be none. Sets d->release. */
const struct json *history_release_before(struct deploy *d, struct err *e);
/* Has the data center give the service what it has in d->release. */
int history_service_return(struct deploy *d, const struct step *step, bool restart, struct err *e);
/* Gives it what it has in the current release, but no task. */
int history_service_stop(struct deploy *d, const char *service, struct err *e);
int history_begin(struct deploy *d, const struct json *goal, struct err *e);
int history_end(struct deploy *d, bool succeeded, struct err *e);
/* The text of all specs that may run again, or NULL if some are not known. */
const char *history_in_use(struct deploy *d);

/* --- history_config.c; `kind` is CONFIG_OF_HISTORY or CONFIG_OF_LOCK --- */

struct json *config_find(struct deploy *d, const char *kind, struct err *e); /* null if absent */
int config_put(struct deploy *d, const char *kind, const struct json *was, const char *holder,
               struct str data, struct err *e);
struct json *config_history_read(struct deploy *d, struct err *e);
int config_history_write(struct deploy *d, struct err *e);
/* Removes what neither the stack nor its history refers to, as far as the caller may. */
void deploy_tidy(struct deploy *d);

/* --- lock.c --- */

int stack_lock_take(struct deploy *d, struct err *e);  /* EBUSY */
int stack_lock_check(struct deploy *d, struct err *e); /* EBUSY: another deploy has taken over */
void stack_lock_release(struct deploy *d);

/* --- images.c --- */

int images_look(struct deploy *d, struct err *e); /* at those that the account has now */
int images_make(struct deploy *d, struct err *e); /* builds and pulls */
int images_pin(struct deploy *d, struct err *e);
void images_tidy(struct deploy *d, const char *in_use);

/* --- files.c --- */

/* "./conf", "../shared" or ".", which is the same on every laptop. */
const char *path_relative(struct deploy *d, const char *path);
int files_survey(struct deploy *d, struct err *e); /* fills the project's sources */
/* Compares them with the data center, once the images are known. */
void files_compare(struct deploy *d);
/* The same for the versions of a release that has run before. */
void files_compare_release(struct deploy *d, const struct json *release);

/* --- owners.c, upload.c and checkout.c (folder.h) --- */

void owners_choose(struct deploy *d);

bool project_wants_volume(const struct deploy *d);
bool project_leaves_tree(const struct deploy *d); /* its bound data is about to move to that */
/* Gives the sources their final versions. Writable paths get theirs when their services change. */
int files_upload(struct deploy *d, const struct json *release, struct err *e);

/* Puts the version's files at the live path. Returns 1 if that has changed any, 0, or -1. */
int checkout_apply(struct deploy *d, const char *version, const char *live, struct err *e);
int checkouts_finish(struct deploy *d, struct err *e); /* those that no service has needed */
void checkouts_plan(struct deploy *d, struct plan *plan);

/* --- tree.c --- */

bool tree_exists(const struct deploy *d);
int tree_open(struct deploy *d, struct err *e); /* to look; it creates nothing */
const char *tree_live_path(struct deploy *d, const char *relative);
const char *tree_shown_path(struct deploy *d, const char *live); /* the reverse, if there is one */
int tree_has(struct deploy *d, const char *path, struct err *e); /* 1, 0, -1 */
/* Returns a bit for each sync_writer of the files at and below it, or -1. */
int tree_writers(struct deploy *d, const char *path, struct err *e);
void tree_versions_tidy(struct deploy *d);

/* --- origin.c --- */

/* Once the sources are known: sets d->stack.folder, or notes why the data stays in the tree. */
int origin_survey(struct deploy *d, struct err *e);

/* --- layout.c --- */

/* Notes which service would get a volume over the network. With the `holder` of the lock, the data
 * center also keeps the homes that it has chosen, for the rest of the deploy. */
int layout_ask(struct deploy *d, const struct plan *plan, const char *holder, struct err *e);

/* --- prepare.c; no service changes --- */

/* Whether its code may get rights that other users lack, so that it must not trust their files. */
bool deploy_needs_proof(struct deploy *d);
/* Creates what the release refers to. */
int deploy_prepare(struct deploy *d, const struct json *release, struct err *e);

/* --- volumes.c --- */

const char *snapshot_label(struct arena *a, const char *prefix); /* with the time */
/* Sets d->snapshot, which for an automatic label may be a later one. */
int snapshots_take(struct deploy *d, struct strs volumes, const char *label, struct err *e);
/* Takes provisional ones, so that the next have little left to store. Returns their label. */
const char *snapshots_rehearse(struct deploy *d, struct strs volumes);
void snapshots_discard(struct deploy *d, struct strs volumes, const char *label);
/* Waits until the restore of each volume has "staged" or "installed". */
int restores_await(struct deploy *d, struct strs volumes, const char *goal, struct err *e);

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

/* --- differences.c --- */

void differences_note(struct deploy *d, const struct plan *plan);

/* --- data_notes.c --- */

void interrupted_snapshot_note(struct deploy *d);
void running_migrations_note(struct deploy *d, const struct plan *plan);
void removed_data_note(struct deploy *d, const struct plan *plan);
void mount_changes_note(struct deploy *d, const struct plan *plan);

/* --- route_notes.c --- */

struct route_requests spec_routes(struct arena *a, const struct json *spec);
/* The routes that lose their password or their list of addresses. */
void opened_routes_note(struct deploy *d, const struct plan *plan);

/* --- show.c --- */

/* One line without control characters: to the standard output, or with --json the standard error.
 */
__attribute__((format(printf, 2, 3))) void deploy_say(const struct deploy *d, const char *format,
                                                      ...);
struct strs words_of(struct arena *a, const struct json *list);
const char *words_join(struct arena *a, struct strs words); /* with commas */
void show_refusals(struct deploy *d);
void show_notes(struct deploy *d, size_t shown); /* but for the first so many */
void show_public(struct deploy *d,
                 const struct plan *plan); /* the names and ports that come and go */
void show_plan(struct deploy *d, const struct plan *plan);
/* Shows the lines of a task's log but for the first `*shown`, and counts them. */
void show_log(struct deploy *d, const char *key, const struct json *task, const char *tail,
              size_t *shown);
/* The last result of the health check of a task, if that was a failure. */
void show_failed_check(struct deploy *d, const char *key, const struct json *task);
void show_snapshots(struct deploy *d, const struct plan *plan);
struct strs show_addresses(struct deploy *d);
void show_json(struct deploy *d, const struct plan *plan, const char *outcome,
               struct strs addresses, const char *error);

#endif
