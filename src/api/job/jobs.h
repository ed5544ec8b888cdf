/* Running compute jobs (model/object/job.h). The api role of each node works off the queues that
 * bear its id, with one thread and one container for each. All calls block. */
#ifndef API_JOBS_H
#define API_JOBS_H

#include "api/object/objects.h"
#include "model/object/job.h"

#define JOB_CONTAINER_PREFIX "mjob-"         /* then "<job id>-<queue>" */
#define JOB_SCRATCH          "/var/tmp/mjob" /* in the container */
#define JOB_SIZE_DIGITS      18
#define JOB_HEARTBEAT_MS     15000
#define JOB_SHELL_PATH       "\"$(command -v bash || echo /bin/sh)\""

/* --- records and reports (jobs.c) --- */

int job_get(struct objects o, struct str login, struct str id, struct job *out,
            struct err *e); /* 1, 0, -1 */
int job_command(struct objects o, const struct job *j, struct job_change q, struct err *e);
/* The first item of the list whose number is at least `from`. 1, 0, -1. */
int job_item_next(struct objects o, const struct job *j, const char *list, int64_t from,
                  struct job_item *out, struct err *e);

struct job_report {
	const char *name, *file, *type;
	const char *list; /* NULL: the status */
};
#define JOB_REPORTS    5
#define JOB_REPORT_MAX (256 << 20)
extern const struct job_report job_reports[JOB_REPORTS];

/* ESTALE once the job is archived. */
int job_report_write(struct objects o, const struct job *j, const struct job_report *report,
                     struct buf *b, struct err *e);
void job_archive(struct req *r, struct str id); /* a background task */

/* --- finding work (scan.c) --- */

void jobs_scan(struct api *api, struct view_txn *t);
/* Does this node do the work of the node whose id `queue` starts with? */
bool job_queue_is_ours(struct api *api, struct view_txn *t, struct str queue);

/* --- a queue's tasks (worker.c) --- */

struct job_worker {
	struct req *r; /* its arena lasts for one task */
	struct arena kept;
	struct str name, queue;
	struct job job;
	struct container container; /* only id, account and node; no id: there is none */
	int64_t checked_ms;
	struct err init_error; /* once set, the remaining tasks fail with it */
};

void job_work(struct req *r, struct str container_name); /* a background task */
/* ECANCELED if the job has ended or the queue is another node's now. */
int job_worker_check(struct job_worker *w, struct err *e);

/* --- msplit (split.c) --- */

struct job_range {
	int64_t offset, length;
};

const char *job_split_installer(struct arena *a, int64_t reducers); /* a script */
/* A reducer's part of a split output of `size` bytes, whose beginning `from` reads. */
int job_split_find(struct source from, int64_t size, int64_t reducers, int64_t reducer,
                   struct job_range *out, struct err *e);

/* The job's creator, with the rights that they have now (worker.c). */
int job_creator(struct job_worker *w, struct arena *a, struct principal *out, struct err *e);
int job_authorize_pull(struct job_worker *w, struct err *e); /* may they pull images? EPERM */

/* --- a queue's container (container.c) --- */

/* The smallest package for the phase; empty if it asks for no size. EINVAL. */
int job_package(struct req *r, const struct job_phase *p, struct str *name, struct err *e);
int job_container_start(struct job_worker *w, const struct job_phase *p, struct err *e);
int job_container_remove(struct job_worker *w, struct err *e);
struct strs job_task_env(struct arena *a, struct str input);

/* A script in the container: start it, feed it objects, wait, then read its output, which is its
 * stderr if the status is not 0. ECONNRESET: the container has gone. */
struct job_script {
	struct job_worker *w;
	int fd;
	size_t frame_left;
	int64_t status, size, left;
	bool split; /* the output is that of msplit */
};
int job_script_start(struct job_script *s, const char *text, struct strs env, struct err *e);
/* EPERM if `path` is another account's, and ceases to be public meanwhile. */
int job_script_feed(struct job_script *s, struct str path, const struct object *obj,
                    struct job_range range, struct err *e);
int job_script_wait(struct job_script *s, struct err *e);
struct source job_script_output(struct job_script *s);
void job_script_close(struct job_script *s);
#define auto_script __attribute__((cleanup(job_script_close))) struct job_script

#endif
