/* Compute jobs on objects (docs/data/manta.md). A job has records only until it is archived under
 * /LOGIN/jobs/ID. A task is an item in a queue, and the command that stores its result deletes that
 * item: a task may run twice, but it counts once. */
#ifndef MODEL_JOB_H
#define MODEL_JOB_H

#include "model/object/object.h"

#define KEY_JOB      "job/head" /* /<login>/<id>: struct job */
#define KEY_JOB_ITEM "job/item" /* /<login>/<id>/<list>/<number>: struct job_item */

/* The lists are "in", "out", "err", "tmp" (outputs between phases), a reducer's inputs, and the
 * queues, "todo/<start of a node id>-<phase>-<lane>". */
#define JOB_QUEUES       "todo"
#define JOB_ALL_REDUCERS (-1) /* has the list of split outputs */
#define JOB_NODE_DIGITS  8
#define JOB_ID_LENGTH    36
#define JOB_NAME_HEADER  "m-job-name" /* of its directory */

#define LABEL_JOB "com.triton.job" /* of the container of a queue */

#define JOBS_PER_ACCOUNT 100
#define JOB_PHASES_MAX   16
#define JOB_ASSETS_MAX   64
#define JOB_REDUCERS_MAX 64
#define JOB_INPUTS_MAX   100000
#define JOB_BATCH_MAX    1000 /* items in one command */
#define JOB_TRIES        3

struct job_phase {
	struct str type, exec, init, image;
	struct strs assets;
	int64_t count, memory, disk; /* reducers; MiB; GiB. 0: the default */
};

DEFINE_LIST(job_phases, struct job_phase);

struct job_stats {
	int64_t errors, outputs, retries, tasks, tasks_done;
};

/* The user who made a job, and what policy conditions may ask of that request. */
struct job_caller {
	struct str user_id, roles, address, user_agent;
	struct strs role_ids;
};

struct job {
	struct str id, account, name;
	struct str home; /* the node that archives it */
	struct job_phases phases;
	struct job_caller caller;
	struct job_stats stats;
	struct field_time created, done;
	bool input_done, cancelled, archived;
	int64_t inputs, input_bytes;
	int64_t next_phase; /* the reducers of all earlier ones have been queued */
	bool interactive;   /* of mlogin */
	struct str shell;   /* the container that is ready for mlogin */
	int64_t heartbeats; /* of its session; -1: that has ended */
	struct str unknown;
};

struct job_item {
	int64_t number, phase, reducer, tries;
	struct str path;   /* empty for a reduce task */
	struct str origin; /* the job's input that it stems from; empty after a reducer */
	struct str code, message, stderr_path;
};

enum job_verb {
	JOB_ADD = 1, /* inputs */
	JOB_CLOSE,
	JOB_CANCEL,
	JOB_FINISH, /* task, and output; with a code it failed, and the output is its stderr */
	JOB_RETRY,  /* task */
	JOB_CLEAN,  /* removes outputs between phases -> removal */
	JOB_DONE,
	JOB_DROP,  /* removes the records -> removal */
	JOB_SHELL, /* container */
	JOB_HEARTBEAT,
	JOB_LOGOUT,
};

struct job_change {
	int64_t verb;
	struct str id;
	struct strs inputs;
	struct str queue; /* with the number: the task */
	int64_t number;
	struct object_change output;
	struct str code, message, container;
	bool split; /* the output has a part for each reducer */
};

extern const struct field job_fields[], job_phase_fields[], job_stats_fields[], job_item_fields[],
	job_change_fields[];

int job_check(const struct job *j, struct err *e); /* EINVAL */
struct str job_key(struct arena *a, struct str login, struct str id);
struct str job_list_prefix(struct arena *a, const struct job *j, const char *list);
const char *job_queue_list(struct arena *a, struct str queue);
const char *job_reducer_list(struct arena *a, int64_t phase, int64_t reducer);
struct str job_path(struct arena *a, const struct job *j, const char *name); /* in its directory */

static inline bool job_reduces(const struct job *j, int64_t phase)
{
	return str_is(j->phases.v[phase].type, "reduce");
}

static inline bool job_has_ended(const struct job *j)
{
	return j->cancelled || (j->input_done && j->stats.tasks == j->stats.tasks_done);
}

#endif
