/* Seeds from YEAR_SEEDS on: services with data go through the events of ordinary life. The state,
 * its commands and the scheduler's choices are the program's. The nodes are models, and there is no
 * log: the leader is always there, and the lower seeds cover its loss.
 *
 *   year.c         the state, time, and one run
 *   year_leader.c  the scheduler role
 *   year_node.c    the node role, and the drivers of moves, snapshots and restores
 *   year_events.c  what users and operators do, and what goes wrong
 *   year_scale.c   a service follows its load, and does not oscillate
 *   year_check.c   in the end each service is whole, or says why not, and its remedy works */
#ifndef SIM_YEAR_H
#define SIM_YEAR_H

#include "model/command.h"
#include "model/keys.h"
#include "model/service.h"
#include "store/view.h"

#define YEAR_SEEDS 3000000

#define OWNER     "alice"
#define HOSTS_MAX 12
#define APPS_MAX  3
#define TICK_MS   1000

struct host {
	struct str id, name;
	bool removed, off, cut, disk_full;
	bool booted;        /* and it has not registered since */
	bool stopped_clean; /* its containers were stopped by a shutdown */
	int address;
	int64_t stage, stage_ms;   /* of its shutdown; stage 0: none is under way */
	int64_t heard_ms, mend_ms; /* mend_ms: when its present fault ends */
	int64_t released;          /* the revision of its last CMD_TASK_RELEASE */
};

enum storage_kind {
	NO_VOLUME,
	LOCAL,
	SHARED,
	FAILOVER,
	SHARED_FAILOVER,
	BIND_READ,
	BIND_WRITE,
	STORAGES
};
enum flaw { SOUND, CRASHES, DOES_NOT_START, FITS_NOWHERE, FLAWS };

/* A service as its owner's stack file has it. */
struct app {
	struct str name, volume;
	enum storage_kind storage;
	enum flaw flaw;
	int version;
	const struct host *pinned; /* by a constraint */
	struct service_spec spec;
};

extern struct year {
	bool failed;
	int64_t now_ms, elected_ms;
	int64_t clock_error_ms; /* of the leader */
	struct host hosts[HOSTS_MAX];
	struct app apps[APPS_MAX];
	int host_count, app_count;
	struct view *view;
	struct arena lasting, tick; /* what is read lives until the next tick */
	struct err e;               /* of the last command */
	struct str result;
} year;

struct container_list {
	struct container *v;
	size_t n;
};

struct volume_list {
	struct volume *v;
	size_t n;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared */
#define EACH_IN(item, list) \
	for (typeof((list).v) item = (list).v; item && item < (list).v + (list).n; item++)
#define EACH_HOST(h)  for (struct host *h = year.hosts; h < year.hosts + year.host_count; h++)
#define EACH_APP(app) for (struct app *app = year.apps; app < year.apps + year.app_count; app++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* --- year.c --- */

bool year_run_seed(uint64_t seed);
int year_roll(int n);
void year_trace(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void year_fail(const char *fmt, ...) __attribute__((format(printf, 1, 2)));
void year_tick(void);

/* Returns whether the command succeeded. `from` is NULL for a client or the scheduler. */
bool year_send(const struct host *from, const char *account, int cmd, const struct field *f,
               const void *in);
#define AS_OWNER(from, cmd, type, ...) \
	year_send(from, OWNER, cmd, type##_fields, &(struct type)__VA_ARGS__)
#define AS_OPERATOR(from, cmd, type, ...) \
	year_send(from, OPERATOR_ACCOUNT, cmd, type##_fields, &(struct type)__VA_ARGS__)

void year_list(const char *prefix, const struct field *f, size_t size, void *list);
#define READ_ALL(key, type, out) year_list(key "/", type##_fields, sizeof(struct type), &(out))
struct pairs year_scan(struct str prefix); /* the keys come without the prefix */
struct service service_of(const struct app *app);
struct host *host_named(struct str id_or_name);
struct host *home_of(struct str volume);

/* --- year_leader.c --- */

void leader_work(void);

/* --- year_node.c --- */

bool host_is_reachable(const struct host *h);
void host_join(void);
void host_mend(struct host *h);
void hosts_work(void);

/* --- year_events.c; each returns whether the command was accepted --- */

void events_begin(void);
void event_happen(void);
bool app_release(struct app *app, enum flaw flaw); /* deploys a new version */
bool owner_restores(struct str volume);
bool owner_moves(struct str volume);
bool operator_activates(struct str node);

/* --- year_check.c --- */

void check_tasks(void);
void check_recovery(void);
void check_rebalancing(void);
void check_removal(void);

/* --- year_scale.c --- */

void check_scaling(void);

#endif
