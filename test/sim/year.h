/* Seeds from YEAR_SEEDS on: services with data go through the events of ordinary life. The state,
 * its commands, the scheduler's choices and the list of problems are the program's. The nodes are
 * models, and there is no log: the leader is always there, and the lower seeds cover its loss.
 *
 *   year.c            the state and its copies, time, and one run
 *   year_api.c        the program's API handlers, connected to that state
 *   year_driver.c     the drivers of operations, which run deploy/run.h and die
 *   year_leader.c     the scheduler role
 *   year_node.c       the node role and the doors
 *   year_transfers.c  the drivers of moves, snapshots and restores
 *   year_apps.c       the services of a seed, and whether one is whole
 *   year_compose.c    the same services as plain containers, and their checks
 *   year_events.c     what users and operators do to services, and what goes wrong
 *   year_chores.c     what else they do meanwhile
 *
 * The checks:
 *
 *   year_check.c      limits always hold, services spread, and removed ones leave nothing
 *   year_data.c       no write is lost unless somebody gave it up, with or without sleep
 *   year_deploys.c    in a history of its own, each operation ends, leaves one whole release, and
 *                     does nothing twice
 *   year_disks.c      whoever fills a disk pays for it, and a small account loses nothing
 *   year_failovers.c  a project's volumes fail over and go back together, or not at all
 *   year_groups.c     work stays in its account's group of nodes, and follows it into another
 *   year_losses.c     the removal of a node loses no more than it has announced, and whatever
 *                     is lost without its owner's command has a loss record
 *   year_neighbours.c in a history of its own, tenants get the memory that they have reserved,
 *                     and pay only for what happened
 *   year_operations.c one operation of a project runs at a time, and only its driver is obeyed
 *   year_projects.c   releases never change, and the kept ones can be run again
 *   year_promises.c   while the status has no problem, everything survives what it promises to
 *   year_remedies.c   the remedy that a problem names is accepted, and ends that problem
 *   year_reruns.c     a migration runs again when its data goes back, before the site starts
 *   year_scale.c      a service follows its load, and does not oscillate
 *   year_shares.c     a neighbour's churn removes none of an account's events
 *   year_suspension.c nothing of a suspended account runs, and all of it resumes
 *   year_coverage.c   the seeds together send every command, and each trait meets each event */
#ifndef SIM_YEAR_H
#define SIM_YEAR_H

#include "api/api.h"
#include "model/command.h"
#include "model/keys.h"
#include "model/problem.h"
#include "model/project/operation.h"
#include "model/service/service.h"
#include "model/volume/volume_restore.h"
#include "sim/year_seeds.h"
#include "store/view.h"

#define OWNER     "alice"
#define HOSTS_MAX 12
#define APPS_MAX  3
#define STEPS_MAX 20 /* with the beginning, each service has a bit of 64 for each step */
#define TICK_MS   1000

#define SETTLE_TICKS 150 /* after this, time alone mends nothing more */

/* The command of a container that ends by itself. */
#define COMMAND_ONCE "once"

struct host {
	struct str id, name;
	bool removed, off, cut, disk_full;
	bool booted;        /* and it has not registered since */
	bool stopped_clean; /* its containers were stopped by a shutdown */
	bool reported_full; /* by its last CMD_NODE_DISK */
	int address;
	int64_t stage, stage_ms;   /* of its shutdown; stage 0: none is under way */
	int64_t heard_ms, mend_ms; /* mend_ms: when its present fault ends; 0: not by itself */
	int64_t usage_ns;          /* when it last wrote usage down */
	int64_t released;          /* the revision of its last CMD_TASK_RELEASE */
	unsigned loads;            /* a bit for each service that its door has reported as active */
};

enum storage_kind {
	NO_VOLUME,
	ANONYMOUS,
	NODE_SCOPE,
	LOCAL,
	SHARED,
	FAILOVER,
	SHARED_FAILOVER,
	BIND_READ,
	BIND_WRITE,
	STORAGES
};
enum flaw { SOUND, CRASHES, DOES_NOT_START, FITS_NOWHERE, HANGS, FLAWS };

/* The first traits are the kinds of storage. */
enum trait { TRAIT_ASLEEP = STORAGES, TRAIT_SCHEDULED, TRAIT_PINNED, TRAIT_GLOBAL, TRAITS };

/* What differs between the versions of a service. */
struct release {
	enum storage_kind storage;
	struct str volume;
	enum flaw flaw;
	const struct host *pinned; /* by a constraint */
};

struct app {
	struct str name;
	struct service_spec spec;
	struct release file;              /* as its owner's stack file has it now */
	LIST_OF(struct release) releases; /* all that were deployed; a rollback returns to one */
	bool sleeps;                      /* it does unless year.without_sleep is set */
	bool attached;                    /* it has the network and the config */

	bool in_demand;         /* requests keep coming */
	uint64_t request;       /* the bit of a write that waits for a task */
	int64_t request_end_ms; /* when its client gives up */
	int64_t asked_ms;       /* a job is whole once a run has ended since then */
	int64_t finished_ms;
};

extern struct year {
	bool failed;
	bool replay; /* the history has been played before, with the checks that need copies */
	bool without_sleep;
	bool plain;           /* its services are plain containers, as Compose makes them */
	bool deployed;        /* the services have Compose's rules, as after `triton deploy` */
	bool without_options; /* they use nothing that Docker lacks */
	int64_t now_ms, elected_ms;
	int64_t clock_error_ms; /* of the leader */
	struct host hosts[HOSTS_MAX];
	struct app apps[APPS_MAX];
	int host_count, app_count;
	int64_t host_memory;        /* bytes of each machine; 0: plenty */
	struct str network, config; /* ids */
	struct view *view;
	struct arena lasting, tick; /* what is read lives until the next tick */
	struct str operation_of;    /* the project whose driver sends the commands, if any */
	struct err e;               /* of the last command */
	struct str result;
	struct str reply; /* of the last handler, as a record */
} year;

/* An event may concern the service and the machine that were drawn with it. */
struct target {
	struct app *app;
	struct host *host;
};

enum scope { ON_APP, ON_HOST, ON_ALL };

struct year_event {
	const char *name;
	void (*happen)(struct target at);
	enum scope scope;
};
#define YEAR_EVENT(function, scope)        \
	{                                  \
#function, function, scope \
	}

/* Both end with an entry without a name. */
extern const struct year_event year_events[], year_chores[];

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared */
#define EACH_IN(item, list) \
	for (typeof((list).v) item = (list).v; item && item < (list).v + (list).n; item++)
#define EACH_HOST(h) for (struct host *h = year.hosts; h < year.hosts + year.host_count; h++)
#define EACH_APP(a)  for (struct app *a = year.apps; a < year.apps + year.app_count; a++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* --- year.c --- */

/* Each step of a history has its own sequence of year_roll(), so that it is the same step with and
 * without sleep. What the machines leave to chance comes from year_chance(). */
int year_roll(int n);
int year_chance(int n);

void year_trace(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void year_fail(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void year_tick(void);
void year_wait(int ticks);
void year_tick_within_request(void); /* it keeps year.tick */

/* Runs `check` in a child process, on a copy of the state and of the machines. A failure there is
 * one here too, and its message begins with `what`. */
typedef void copy_check(const void *argument);
void year_check_copy(struct str what, copy_check *check, const void *argument);
/* The same, but a failure is only returned. */
bool year_try_copy(copy_check *check, const void *argument);

/* These return whether the command succeeded. `from` is NULL for a client or the scheduler. */
bool year_send(const struct host *from, const char *account, int cmd, const struct field *f,
               const void *in);
bool year_send_payload(const struct host *from, struct str account, int cmd, struct str payload);
#define AS_OWNER(from, cmd, type, ...) \
	year_send(from, OWNER, cmd, type##_fields, &(struct type)__VA_ARGS__)
#define AS_OPERATOR(from, cmd, type, ...) \
	year_send(from, OPERATOR_ACCOUNT, cmd, type##_fields, &(struct type)__VA_ARGS__)
bool told(bool accepted); /* traces a refusal */
int64_t year_revision(void);

/* Decodes the result of the last command. */
void year_result(const struct field *f, void *out);
#define RESULT(type, out) year_result(type##_fields, &(out))

void year_list(const char *prefix, const struct field *f, size_t size, void *list);
#define READ_ALL(key, type, out) year_list(key "/", type##_fields, sizeof(struct type), &(out))
struct pairs year_scan(struct str prefix); /* the keys come without the prefix */

void year_get(struct arena *a, struct str key, const struct field *f, void *out); /* if it exists */

/* These return a zeroed record, or NULL, for what does not exist. */
struct container container_with(struct str id);
struct volume volume_named(struct str name);
struct node node_of(const struct host *h);
struct host *host_named(struct str id_or_name);
struct host *home_of(struct str volume);

/* --- year_api.c --- */

/* A request of that account, as the operations of src/api take it. It lasts until its scope ends.
 */
struct req *request_begin(const char *login);
void request_end(struct req **r);
#define auto_request __attribute__((cleanup(request_end))) struct req *

/* Calls a handler, and returns whether it succeeded. `name` is the variable of its path, and
 * `option` that of its query; both may be empty. */
bool api_handle(const char *login, endpoint_fn *handler, struct str name, struct pair option);

/* Sends a request to the listener of operations, with one more header line, and returns its status.
 * http_body() then gives the body of the answer, and year.e has the message of a refusal. */
int api_request(const char *method, struct str target, struct str header, struct str body);

struct problems status_problems(void); /* what `triton status` shows to an operator */

/* --- year_driver.c --- */

struct driven {
	struct operation op;  /* as it has ended */
	int64_t cancelled_in; /* the phase in which a cancellation was accepted, or 0 */
};
/* With `is_cancelled`, its owner cancels it at a drawn moment, unless it has ended by then. */
struct driven operation_drive_to_end(struct str project, int64_t number, bool is_cancelled);

/* --- year_leader.c --- */

void leader_work(void);

/* --- year_node.c --- */

#define DISK_FULL "no space left on device"

bool host_is_reachable(const struct host *h);
bool host_is_working(const struct host *h); /* and it has registered since its boot */
bool host_is_open(const struct host *h);    /* it is reachable, and takes new work */
void host_join(void);
void host_shut_down(struct host *h);
void host_mend(struct host *h);
void container_crash(const struct container *c);
void hosts_copy_images(void);
void hosts_work(void);

/* --- year_transfers.c --- */

void transfers_work(void);

/* --- year_apps.c --- */

void apps_create(void);
void app_choose_storage(struct app *app);
struct mount_point app_mount(const struct app *app);
bool app_deploy(struct app *app);                  /* the last version again */
bool app_release(struct app *app, enum flaw flaw); /* a new version */

struct app *app_named(struct str name);
struct service service_of(const struct app *app);
struct tasks tasks_of(const struct service *s);
struct task_template app_template(const struct app *app);
struct release release_of(const struct app *app); /* the one that the service has now */
bool app_is_job(const struct app *app);
bool app_is_on(const struct app *app, const struct host *h); /* with a task or a volume */
unsigned app_traits(const struct app *app);                  /* a bit for each */
const char *trait_name(int trait);

/* From now on each service is in demand, and each job has to run again. */
void apps_demand(void);
bool app_is_whole(const struct app *app);
void app_describe(const struct app *app);

/* --- year_compose.c --- */

bool compose_up(const struct app *app);
void compose_down(const struct app *app);
void compose_serve(void);
void compose_moved(struct str id); /* a migration has taken that container's files along */
struct container compose_container(const struct app *app); /* its first, or a zeroed one */
void compose_give_up(struct str id); /* if that container has just been deleted, it was allowed */
void check_compose_members(void);
void check_compose_recovery(void);

/* --- year_events.c; each returns whether it was accepted --- */

void history_step(void);
bool owner_restores(struct str volume);
bool owner_purges(struct str ref);
bool owner_moves(struct str volume, const struct host *to); /* NULL: to any other */
bool owner_snapshots(struct str volume);
bool operator_activates(struct str node);
bool operator_removes(struct host *h, bool force);

/* --- year_chores.c --- */

void chores_begin(void);

/* --- year_check.c --- */

void check_tasks(void);
struct app *settle(void); /* returns a service that time has not mended */
void check_rebalancing(void);
void check_removal(void);

/* --- year_data.c; a write is one bit --- */

struct outcome {
	uint64_t acknowledged, given_up;
	uint64_t visible; /* to the tasks of the services that sleep, at the end */
};

void data_request(struct app *app, int step);
uint64_t data_write(struct app *app, const struct container *c); /* returns what it wrote */
uint64_t data_of(struct str volume);
uint64_t data_saved(struct str volume);
void data_write_beside(struct str volume); /* a write that is no service's */
void data_write_bits(struct str volume, uint64_t bits);
uint64_t data_snapshot(struct str volume);
void data_moved(struct str volume, const struct host *to);
void data_restored(const struct volume_restore *r, uint64_t snapshot);

uint64_t data_of_removed(const struct volume *v);
void data_expect_back(struct str volume); /* it is gone, but an undelete has begun */

/* What loses data by the manual, or because a person insists. */
uint64_t data_given_up(void);
void data_give_up_volume(struct str volume);
void data_give_up_host(const struct host *h);
void data_give_up_anonymous(const struct app *app); /* its tasks are replaced */
void data_disturb(const struct host *h);            /* the tasks there may be */

void check_volumes(void); /* none with wanted data has gone since the last call */
void check_data_of_sleepers(void);
struct outcome data_outcome(void);
void check_same_data(struct outcome with_sleep, struct outcome without);

/* --- year_deploys.c --- */

void deploys_see_start(const struct container *c);
void check_deploys(void); /* in an empty data center */

/* --- year_disks.c --- */

void check_disks(void);

/* --- year_failovers.c --- */

bool failovers_delay(struct str volume); /* its restore makes no step in this tick */
bool failovers_tear(struct str volume);  /* its home has died before it could store a snapshot */
void check_failovers(void);              /* in a copy */

/* --- year_groups.c --- */

void check_groups(void); /* in a copy */

/* --- year_losses.c --- */

/* Fails unless a loss of that object has been recorded after the revision. */
void loss_expect(const char *kind, struct str name, int64_t after, const char *what);
bool removal_keeps_its_word(struct host *h, bool force); /* returns whether it was accepted */
void lose_home_for_good(void);
void check_compose_project(void); /* in a copy */

/* --- year_neighbours.c --- */

void check_neighbours(void); /* in an empty data center */

/* --- year_projects.c --- */

#define DEPLOYS 16

struct deployed {
	struct app app; /* only its name, which is also that of the project */
	struct str holder;
	struct operation_fence fence;       /* of its last operation */
	struct str images[3 * DEPLOYS + 1]; /* that each release had when it was first seen */
};

struct project_record project_record_of(const struct deployed *s);
/* Returns whether `holder` has the lock. A client that does not get it leaves the queue. */
bool lock_take(const struct deployed *s, struct str holder);
/* In between, the commands are those of its driver. Then another client has the lock. */
void operation_begin(struct deployed *s, const char *kind, int64_t release);
void operation_end(struct deployed *s, int64_t phase);

void check_projects(void); /* in a copy */
void check_operations(void);

/* --- year_promises.c --- */

void check_promises(void);

/* --- year_remedies.c --- */

void check_remedies(void); /* in a copy, in which one fault lasts */
void check_recovery(void);

/* --- year_reruns.c --- */

bool serves(const struct app *app);
void hosts_provide(void); /* mends them all, and adds some if few are open */
void reruns_see_start(const struct container *c);
int reruns_see_end(const struct container *c); /* returns the status of one that ends by itself */
void check_reruns(void);                       /* in a copy */

/* --- year_shares.c --- */

void check_shares(void); /* in a copy */

/* --- year_suspension.c --- */

void check_suspension(void); /* in a copy */

/* --- year_scale.c --- */

void check_scaling(void);

/* --- year_coverage.c --- */

void coverage_count_command(int cmd);
void coverage_count_event(const struct year_event *event, unsigned traits);

#endif
