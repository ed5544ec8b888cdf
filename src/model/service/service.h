/* Services and their tasks. Plain data; nothing blocks.
 *
 *     service/<account>/<id>                     struct service
 *     template/<account>/<service>/<hash>        struct task_template
 *     task/<account>/<service>/<id>              struct task
 *     due/<account>/<service>                    wall clock ns (decimal): when it needs a step
 *     draining/<account>/<service>/<task>        the revision (decimal) since which it drains
 *     surveyed/<account>/<service>/<task>        its container, whose node is to report its ports
 *     released/<node>                            struct task_release
 *     load/<node>                                struct service_loads
 *     by-cpu/<account>/<service>                 (empty) the nodes measure the CPU of its tasks
 *     swarm/<account>                            (empty) the account ran `docker swarm init`
 *
 * The API checks a spec once, with the caller's rights, and stores the container that it describes
 * as a template (api/service/spec.c). From then on the leader does everything: the scheduler role
 * sends CMD_SERVICE_STEP for each service that is due, and that command runs the planner
 * (sched/rollout.h) and carries out its plan in one transaction (store/service/task.c).
 *
 * A task runs as an ordinary container, whose `task` member names it. The task's own record also
 * covers the time before there is room for a container, and the time after that is gone.
 *
 * Dormant tasks. While a service sleeps, or a job waits for its next run, each slot keeps its last
 * task. That has stopped and given back its room, but for its volumes and its node it counts as if
 * it ran (container_is_wanted()). Where a running task would be replaced, or if the slot has none,
 * it gets a reservation: a dormant task whose container is created but never started. A dormant
 * task is released once a newer one in its slot has a container. The tasks that a suspension of
 * the account stops are dormant too.
 *
 * Rotation. A task gets new connections exactly while `serving` is set, in its record and in its
 * container's. That already accounts for health, pauses and lost nodes. Each change comes with the
 * container event "serving" or "draining", or with "destroy".
 *
 * Draining. A task that has served gets its stop signal only when every live node has released it,
 * or when its grace period is over. A node releases it (CMD_TASK_RELEASE, node/service/services.c)
 * once nothing there leads to it any more.
 *
 * A project's services stop in the reverse order of depends_on (sched/stop_order.h). */
#ifndef MODEL_SERVICE_H
#define MODEL_SERVICE_H

#include "model/container/container.h"
#include "model/service/task_log.h"

#define KEY_SERVICE       "service"
#define KEY_TASK_TEMPLATE "template"
#define KEY_TASK          "task"
#define KEY_SERVICE_DUE   "due"
#define KEY_TASK_DRAINING "draining"
#define KEY_TASK_SURVEYED "surveyed"
#define KEY_TASK_RELEASE  "released"
#define KEY_SERVICE_LOAD  "load"
#define KEY_SCALES_BY_CPU "by-cpu"
#define KEY_SWARM         "swarm"

#define LABEL_SERVICE_ID   "com.docker.swarm.service.id"
#define LABEL_SERVICE_NAME "com.docker.swarm.service.name"
#define LABEL_STACK        "com.docker.stack.namespace"
#define LABEL_TASK         "com.docker.swarm.task"
#define LABEL_TASK_ID      "com.docker.swarm.task.id"
#define LABEL_TASK_NAME    "com.docker.swarm.task.name"
#define LABEL_TASK_NODE    "com.docker.swarm.node.id"

#define LABEL_SCHEDULE      "triton.schedule" /* of a job: see sched/cron.h */
#define LABEL_SCHEDULE_ZONE "triton.schedule.zone"
#define LABEL_RUN_TIMEOUT   "triton.schedule.timeout"
#define LABEL_SCALE         "triton.scale." /* see sched/scale.h */

#define SERVICES_PER_ACCOUNT 256
#define SERVICE_REPLICAS_MAX 1000
#define SERVICE_SPEC_MAX     (128 << 10) /* bytes of JSON */
#define SERVICE_NAME_MAX     63
#define SERVICE_ID_LENGTH    25   /* of a task's id, too; base 36 */
#define TASK_HISTORY         5    /* ended tasks that a slot keeps */
#define TASK_PORTS_MAX       16   /* that a node reports of one task */
#define TASK_LISTENING_MAX   8    /* addresses, likewise */
#define SERVICE_LOADS_MAX    8192 /* of one node */
#define SCALE_CPU_PERCENT    70   /* of its package, that a task is meant to use */

/* The kernel chooses ports from here on, so the next run may get another. */
#define EPHEMERAL_PORT_FIRST 32768

enum service_mode { MODE_REPLICATED, MODE_GLOBAL, MODE_REPLICATED_JOB, MODE_GLOBAL_JOB };
enum failure_action { ON_FAILURE_PAUSE, ON_FAILURE_CONTINUE, ON_FAILURE_ROLLBACK };
enum restart_condition { RESTART_ANY, RESTART_ON_FAILURE, RESTART_NONE };

struct update_policy {
	int64_t parallelism; /* slots at a time; 0: all */
	int64_t delay_ns, monitor_ns;
	int64_t failure_action;
	double max_failure_ratio;
	bool start_first;
};

struct task_restart {
	int64_t condition;
	int64_t delay_ns, window_ns; /* window 0: attempts count for ever */
	int64_t max_attempts;        /* 0: no limit */
};

struct scale_policy {
	int64_t min, max; /* max 0: the number of tasks is fixed */
	int64_t requests; /* that a task is meant to have open; 0: its CPU counts instead */
	int64_t idle_ns;
};

struct service_port {                    /* the JSON names are Docker's PortConfig */
	struct str name, protocol, mode; /* "tcp" or "udp"; "ingress" or "host" */
	int64_t target, published;       /* published 0: the client left the choice */
};
DEFINE_LIST(service_ports, struct service_port);
extern const struct field service_port_fields[];

struct service_network {
	struct str id;
	struct strs aliases;
};
DEFINE_LIST(service_networks, struct service_network);

/* One version of what the client wants. A rollback exchanges two of these. */
struct service_spec {
	struct raw json; /* for clients, who read, change and return it */
	struct str name;
	struct pairs labels;
	int64_t mode;
	int64_t replicas; /* of a replicated job: its completions; with `scale`: the present number
	                   */
	int64_t max_concurrent; /* of a replicated job */
	int64_t max_per_node;   /* 0: no limit */
	struct str template;    /* hash; a task with another one is out of date */
	struct update_policy update, rollback;
	struct task_restart restart;
	int64_t grace_ns; /* the longest wait for the nodes to release a task */
	bool dnsrr;       /* it has no address of its own */
	struct service_ports ports;
	struct service_networks
		networks;          /* empty: the default bridge, the host's network or none */
	struct str schedule, zone; /* of a job; without a schedule, each update runs it */
	int64_t timeout_ns;        /* of each scheduled run; 0: none */
	int64_t route_timeout_s;   /* route_labels_timeout_s() of its tasks */
	struct scale_policy scale;
	bool compose;                /* it follows sched/compose.h */
	struct str schedules_author; /* id of the user who wrote what it says about the snapshots of
	                                its volumes; empty: the account, or it is not known */
	struct str unknown;
};
extern const struct field service_spec_fields[];

enum update_state {
	UPDATE_NONE,
	UPDATE_RUNNING,
	UPDATE_PAUSED,
	UPDATE_COMPLETED,
	ROLLBACK_RUNNING,
	ROLLBACK_PAUSED,
	ROLLBACK_COMPLETED,
};
const char *update_state_name(int64_t state); /* Docker's; "" for none */

struct update_status {
	int64_t state;
	struct str message;
	struct field_time started, completed;
	int64_t first_serial; /* of the tasks that it has made */
	int64_t failures;     /* slots in which one of those failed */
	bool proven;          /* one of them has outlived the monitor period */
	bool for_secret;      /* new bytes of a secret or config began it */
};

enum run_state {
	RUN_NONE, /* its schedule has not begun one yet */
	RUN_ACTIVE,
	RUN_FAILING, /* it goes on, but a task fails again and again */
	RUN_SUCCEEDED,
	RUN_FAILED,
};
const char *run_state_name(int64_t state);

/* The latest run of a job (sched/job_run.h). */
struct job_run {
	int64_t state;
	struct field_time began, ended;
	struct field_time next; /* by its schedule */
	struct str error; /* of a failed or failing run; it stays until a later one succeeds */
};

static inline bool job_run_is_open(const struct job_run *run)
{
	return run->state == RUN_ACTIVE || run->state == RUN_FAILING;
}

/* Whether the work of a migration is in its project's data (sched/rerun.h). */
struct job_rerun {
	struct field_time done; /* the data has had it since then; 0: unknown, or it is due */
	struct field_time due;  /* when the data went back; 0: it need not run again */
	struct str volume;      /* that went back; empty: the whole project */
	struct field_time holding_since, stuck_since;
	int64_t failures;
	struct str error; /* the last of those */
	struct field_time not_before;
	bool overdue;
};

/* Of a project's service that is removed, scaled to 0 or suspended. */
enum stop_phase {
	STOP_NONE,
	STOP_WAITS, /* for its dependents: its tasks and its addresses stay as they are */
	STOP_BEGUN,
};

struct service {
	struct str id, account;
	int64_t version; /* grows with each change of `spec` */
	struct field_time created, updated;
	struct service_spec spec, previous; /* previous.name is empty if there is none */
	struct update_status status;
	struct job_run run;
	struct job_rerun rerun;
	struct str held; /* why no task may start (sched/rerun.h); empty if they may */
	struct field_time idle_since, calm_since; /* without requests; with too many tasks */
	int64_t iteration;                        /* of a job: counts its runs */
	int64_t serial;                           /* of its newest task */
	bool removed; /* clients see it no more; the record goes with its last task */
	int64_t stop_phase;
	struct field_time stop_asked; /* while it waits: of it, or last of another in its project */
	bool guarded;                 /* by `triton fwrule guard` on a task: so is each later one */
	bool firm; /* it was created under the terms for tenants (store/container/booking.h) */
	struct str unknown;
};
extern const struct field service_fields[];
DEFINE_LIST(services, struct service);

struct task_template {
	struct str hash;
	struct raw json;            /* Docker's TaskSpec, for inspect */
	struct container container; /* as for CMD_CONTAINER_CREATE, with placeholders */
	struct str unknown;
};
extern const struct field task_template_fields[];

enum task_state {
	TASK_PENDING,   /* it has no container */
	TASK_PREPARING, /* its node fetches the image and starts it */
	TASK_STARTING,  /* it runs, but has not been ready yet */
	TASK_RUNNING,
	TASK_COMPLETE, /* the first of those that have ended */
	TASK_FAILED,
	TASK_SHUTDOWN,
	TASK_REJECTED,
	TASK_ORPHANED, /* given up with its node */
};
const char *task_state_name(int64_t state); /* Docker's */

enum task_goal { GOAL_RUN, GOAL_SHUTDOWN, GOAL_REMOVE };
enum task_health { HEALTH_UNCHECKED, HEALTH_STARTING, HEALTH_GOOD, HEALTH_BAD };

/* Whether a task still prints or writes. */
enum task_activity { ACTIVITY_NOT_ASKED, ACTIVITY_ASKED, ACTIVITY_BUSY, ACTIVITY_IDLE };

/* What only the rules of sched/compose.h keep of a task. */
struct task_compose {
	int64_t restarts;                 /* of its container, since `first_failure` */
	struct crashes crashes;           /* as its container's */
	struct field_time crashing_since; /* the first of those */
	bool final;                       /* it has ended, and gets no successor */
	bool lasted;                      /* it has been ready for a monitor period */
	bool passed, passed_this_run;     /* its health check */
	bool reachable; /* the service's address leads to it, although it is not in rotation */
	bool alone;     /* it starts only when the task that it replaces has ended */

	struct strs expected;              /* the ports (decimal) of its predecessor */
	struct strs ports;                 /* on which it listened when its node last looked */
	struct field_time asked, answered; /* its node, for `ports`; 0: not at present */
	int64_t activity;

	bool withdrawn; /* for a move or a reboot, and its container has not stopped yet */
	bool needed;    /* by withdrawn dependents, so it stays reachable and gets no stop signal */
};

struct task {
	struct str id, service, account;
	int64_t serial; /* orders the tasks of a service */
	int64_t slot;   /* from 1, in a job from 0; a global task has 0 and its node instead */
	struct str node, container, template;
	int64_t iteration;
	struct field_time created, changed; /* changed: of `state` */
	int64_t state;
	struct str error;

	/* decided by the planner */
	int64_t goal;
	bool serving;
	struct field_time ready;    /* when it became TASK_RUNNING */
	struct field_time draining; /* when it left the rotation for good */
	bool signalled;             /* its container was told to stop */
	bool faulty;                /* it is stopped because it does not work */
	bool judged;                /* its failure has been counted */
	bool retired;               /* its container has given back its room */
	bool dormant;               /* as its container's */
	bool reservation;           /* it never runs, and clients do not see it among the tasks */
	int64_t attempt;            /* restarts of its slot since `first_failure` */
	struct field_time first_failure, not_before;
	bool spreads;         /* it replaces a task of a crowded node (sched/rebalance.c) */
	bool makes_way;       /* for the move of its shared volume: replace it on another node */
	struct str stands_in; /* the template that could not start, if this is the former one */

	/* observed */
	int64_t refusals; /* how often there was no room for it */
	bool fits;        /* it can start once the task that it replaces is gone */
	struct field_time started;
	int64_t health, exit_code;
	bool paused;
	bool anchored;     /* its data keeps it on its node: a drain leaves it to a migration */
	struct str awaits; /* while it is pending: a volume whose home is down */
	struct field_time paid_until; /* once it is retired: the end of its last billed minute */
	bool unfit;            /* it was refused, but its slot's former version would not be */
	bool probed, listens;  /* it has a port to probe; that accepted a connection */
	struct strs listening; /* ADDRESS:PORT; current only while task_shows_listeners() */
	struct endpoints_settings
		endpoints;       /* of its container: network_id, ip, ip6, mac, prefix_len */
	struct strs released_by; /* node ids; not stored, but gathered for the planner */

	struct task_compose compose;

	/* its log in the object store */
	int64_t first_file;   /* where that begins on its node */
	struct log_span kept; /* where it ends */
	int64_t log_objects;
	bool log_complete;
	struct str log_error; /* why the last attempt to store its lines failed */
	struct str unknown;
};
extern const struct field task_fields[];
DEFINE_LIST(tasks, struct task);

static inline bool task_has_ended(const struct task *t)
{
	return t->state >= TASK_COMPLETE;
}

static inline bool task_is_about_to_start(const struct task *t)
{
	return t->goal == GOAL_RUN && t->state < TASK_STARTING;
}

static inline bool task_is_live(const struct task *t)
{
	return t->state != TASK_PENDING && !task_has_ended(t);
}

/* Whether its node is to report where it listens. */
static inline bool task_shows_listeners(const struct task *t)
{
	return t->goal == GOAL_RUN && (t->state == TASK_STARTING ||
	                               (t->state == TASK_RUNNING && t->probed && !t->listens));
}

static inline bool task_log_is_open(const struct task *t)
{
	return t->container.n && t->started.ns && !t->log_complete;
}

static inline bool mode_is_job(int64_t mode)
{
	return mode == MODE_REPLICATED_JOB || mode == MODE_GLOBAL_JOB;
}

static inline bool mode_is_global(int64_t mode)
{
	return mode == MODE_GLOBAL || mode == MODE_GLOBAL_JOB;
}

static inline bool service_sleeps(const struct service *s)
{
	return s->spec.scale.max && !s->spec.replicas;
}

/* Returns `next`, as it takes the place of the service's spec. */
static inline struct service_spec service_spec_adopt(const struct service *s,
                                                     struct service_spec next)
{
	next.replicas = next.scale.max ? s->spec.replicas : next.replicas;
	return next;
}

/* One deploy may change several secrets and then the spec. Meanwhile `previous` stays what it is,
 * so that a rollback undoes all of them. */
static inline bool service_rolls_for_secret(const struct service *s)
{
	return s->status.for_secret &&
	       (s->status.state == UPDATE_RUNNING || s->status.state == UPDATE_PAUSED);
}

/* A template's hash is DIGEST-FORCE, and with secrets DIGEST-FORCE+REVISIONS
 * (store/service/secret_use.h). Templates with the same digest describe the same container. */
static inline struct str template_digest(struct str hash)
{
	struct str digest, rest;

	str_cut(hash, '-', &digest, &rest);
	return digest;
}

struct str service_key(struct arena *a, struct str account, struct str id);
struct str task_key(struct arena *a, struct str account, struct str service, struct str id);
struct str task_template_key(struct arena *a, const struct service *s, struct str hash);

/* "web.2.<id>", or with the node's id for the slot of a global task. Also its container's name. */
struct str task_name(struct arena *a, const struct service *s, const struct task *t);

/* --- payloads of commands --- */

struct service_put {
	struct str id;   /* empty: create */
	int64_t version; /* that the client has read */
	bool rollback;   /* to the previous spec; the members below are not used */
	struct service_spec spec;
	struct task_template template;
	bool keep_revisions; /* of secrets; a job keeps them only if nothing else changes */
	int64_t release;     /* not sent: CMD_RELEASE_APPLY has taken the spec from this one */
};
extern const struct field service_put_fields[];

struct service_stored {
	struct str id;
	struct strs warnings;
};
extern const struct field service_stored_fields[];

/* One record for all that a node has released, so that its size does not grow with the tasks. */
struct task_release {
	int64_t revision;   /* all tasks that drain since this one, or longer */
	struct strs except; /* task ids */
};
extern const struct field task_release_fields[];
#define TASK_RELEASE_EXCEPT_MAX 16384

static inline bool task_is_released(const struct task_release *r, struct str id, int64_t since)
{
	return since <= r->revision && !strs_has(&r->except, id);
}

struct task_listens {
	struct str id; /* of its container */
	bool surveyed; /* it has the lists and `busy`; otherwise the probe port is open */
	struct strs ports, listening;
	bool busy;
	bool lingers; /* instead: it has outlived its stop signal, and still has clients */
};
extern const struct field task_listens_fields[];

struct service_load {
	struct str service; /* ACCOUNT/ID */
	int64_t percent;    /* of what one task is meant to take */
	bool active;        /* a door has had a request for it lately */
};
struct service_loads {
	LIST_OF(struct service_load) of;
};
extern const struct field service_loads_fields[];

struct swarm_set {
	bool active;
};
extern const struct field swarm_set_fields[];

#endif
