/* A job's progress: which tasks there are, where they run, and what came of them. */

#include "store/cmd/object.h"

#include "codec/rec.h"
#include "model/node/group.h"
#include "model/object/job.h"

#include <errno.h>
#include <sys/param.h>

#define LANES_MAX       8          /* queues of one phase on one node */
#define ITEM_BYTES      128        /* what an input counts for besides its path */
#define INPUT_BYTES_MAX (32 << 20) /* of all jobs of an account */

struct progress {
	struct command_env *c;
	struct job job;
	struct nodes nodes; /* those that take new work of the account */
};

static struct str item_key(struct progress *p, const char *list, int64_t number)
{
	return arena_printf(p->c->a, "%s%010lld", job_list_prefix(p->c->a, &p->job, list).p,
	                    (long long)number);
}

static int item_put(struct progress *p, const char *list, const struct job_item *item,
                    struct err *e)
{
	return txn_put(p->c->t, item_key(p, list, item->number), job_item_fields, item, e);
}

static int nodes_load(struct progress *p, struct err *e)
{
	struct account owner = { 0 };
	struct nodes all = { 0 };

	if (nodes_list(p->c, &all, e) || account_get(p->c, p->job.account, &owner, e) < 0)
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (!str_is(all.v[i].state, "lost") && !node_is_leaving(&all.v[i]) &&
		    group_takes(&all.v[i], &owner))
			ARENA_APPEND(p->c->a, &p->nodes, all.v[i]);
	if (!p->nodes.n)
		ARENA_APPEND(p->c->a, &p->nodes, (struct node){ .id = p->job.home });
	return 0;
}

/* None if the object is on every node, or missing: its task will report that. */
static struct strs holders_of(struct command_env *c, struct str path)
{
	struct object_walk w;
	struct err ignored;
	const struct object *obj = object_find(edit_of(c, c->account).tree, path, &w, &ignored);
	struct blob b = { 0 };

	if (obj && obj->blob.n && blob_load(c, obj->blob, &b, &ignored) == 0 && b.parts.n)
		blob_load(c, b.parts.v[0].id, &b, &ignored);
	return b.copies.holders;
}

/* The holders of the input take turns, and so do the lanes of each. */
static int task_add(struct progress *p, struct job_item task, struct err *e)
{
	struct strs holders = holders_of(p->c, task.path);
	size_t near[OBJECT_COPIES_MAX], n = 0, turn;
	const struct node *node;
	struct str queue;

	if (!p->nodes.n && nodes_load(p, e))
		return -1;
	for (size_t i = 0; i < p->nodes.n && n < OBJECT_COPIES_MAX; i++)
		if (strs_has(&holders, p->nodes.v[i].id))
			near[n++] = i;
	task.number = p->job.stats.tasks++;
	turn = (size_t)task.number + (size_t)p->job.created.ns / 1000000;
	node = &p->nodes.v[n ? near[turn % n] : turn % p->nodes.n];
	queue = arena_printf(p->c->a, "%.*s-%d-%zu", STR_ARG(str_head(node->id, JOB_NODE_DIGITS)),
	                     (int)task.phase,
	                     turn / (n ?: MAX(p->nodes.n, 1)) %
	                             (size_t)MAX(1, MIN(node->cpus / 2, LANES_MAX)));
	return item_put(p, job_queue_list(p->c->a, queue), &task, e);
}

/* Hands an object to item.phase, or after the last one to the job's outputs. */
static int pass_on(struct progress *p, struct job_item item, bool split, struct err *e)
{
	struct job *j = &p->job;
	int64_t reducer;

	if (item.phase == (int64_t)j->phases.n) {
		j->stats.outputs++;
		return item_put(p, "out", &item, e);
	}
	if (item_put(p, item.phase ? "tmp" : "in", &item, e))
		return -1;
	if (!job_reduces(j, item.phase))
		return task_add(p, item, e);
	reducer = split ? JOB_ALL_REDUCERS : item.number % (j->phases.v[item.phase].count ?: 1);
	return item_put(p, job_reducer_list(p->c->a, item.phase, reducer), &item, e);
}

/* Reducers start when nothing else is left to do. */
static int reducers_start(struct progress *p, struct err *e)
{
	struct job *j = &p->job;

	while (!j->cancelled && job_has_ended(j) && j->next_phase < (int64_t)j->phases.n) {
		struct job_item task = { .phase = j->next_phase++ };

		if (!job_reduces(j, task.phase))
			continue;
		for (; task.reducer < (j->phases.v[task.phase].count ?: 1); task.reducer++)
			if (task_add(p, task, e))
				return -1;
	}
	return 0;
}

static int input_budget_check(struct command_env *c, int64_t bytes, struct err *e)
{
	auto_scan s = scan_all(c, key_prefix(c->a, KEY_JOB, c->account), job_fields, e);
	struct job j;

	while (SCAN_NEXT(&s, &j))
		bytes += j.input_bytes;
	if (s.rc || bytes <= INPUT_BYTES_MAX)
		return s.rc;
	return err_set(e, EDQUOT, "running jobs have too many inputs; wait for one to end");
}

static int inputs_add(struct progress *p, const struct strs *paths, struct err *e)
{
	struct job *j = &p->job;
	int most = j->interactive ? 1 : JOB_INPUTS_MAX;
	int64_t bytes = 0;

	if (j->input_done)
		return err_set(e, EALREADY, "the input of job %.*s is closed", STR_ARG(j->id));
	if (paths->n > JOB_BATCH_MAX || j->inputs + (int64_t)paths->n > most)
		return err_set(e, EINVAL, "the job takes at most %d inputs", most);
	for (size_t i = 0; i < paths->n; i++) {
		struct job_item item = { .number = j->inputs++, .path = paths->v[i] };

		bytes += ITEM_BYTES + (int64_t)item.path.n;
		if (pass_on(p, item, false, e))
			return -1;
	}
	j->input_bytes += bytes;
	return input_budget_check(p->c, bytes, e);
}

static int task_report(struct progress *p, struct job_change *q, struct err *e)
{
	struct command_env *c = p->c;
	struct str key = item_key(p, job_queue_list(c->a, q->queue), q->number);
	struct job_item task = { 0 };
	int found = txn_get(c->t, c->a, key, job_item_fields, &task, e);

	if (found < 0)
		return -1;
	if (!found || p->job.cancelled)
		return err_set(e, ECANCELED, "the task has ended");
	if (q->verb == JOB_RETRY) {
		task.tries++;
		p->job.stats.retries++;
		return txn_put(c->t, key, job_item_fields, &task, e);
	}
	if (txn_del(c->t, key, e) || (q->output.path.n && object_apply_put(c, &q->output, e)))
		return -1;
	p->job.stats.tasks_done++;
	if (!task.phase)
		task.origin = task.path;
	if (q->code.n) {
		task.code = q->code;
		task.message = q->message;
		task.stderr_path = q->output.path;
		p->job.stats.errors++;
		return item_put(p, "err", &task, e);
	}
	task.phase++;
	task.tries = 0;
	task.path = q->output.path;
	return task.path.n ? pass_on(p, task, q->split, e) : 0;
}

/* These three return 1 if there is more. */
static int intermediates_remove(struct progress *p, struct err *e)
{
	struct command_env *c = p->c;
	struct strs keys;

	if (txn_keys(c->t, c->a, job_list_prefix(c->a, &p->job, "tmp"), BLOB_BATCH_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct job_item item = { 0 };
		struct object_walk w;
		struct edit x;

		if (txn_get(c->t, c->a, keys.v[i], job_item_fields, &item, e) < 0 ||
		    txn_del(c->t, keys.v[i], e) || edit_begin(&x, c, item.path, &w, e))
			return -1;
		if (object_walk_end(&w) && !object_walk_end(&w)->directory &&
		    (edit_remove(&x, &w, 2, e) || edit_finish(&x, e)))
			return -1;
	}
	return keys.n == BLOB_BATCH_MAX;
}

static int items_drop(struct command_env *c, struct str login, struct str id, struct err *e)
{
	return records_delete_some(c, key_prefix(c->a, KEY_JOB_ITEM, login, id), JOB_BATCH_MAX, e);
}

int jobs_forget_account(struct command_env *c, struct str login, struct err *e)
{
	if (txn_del_all(c->t, key_prefix(c->a, KEY_JOB, login), e))
		return -1;
	return items_drop(c, login, STR_NONE, e);
}

static int apply(struct progress *p, struct job_change *q, struct err *e)
{
	struct job *j = &p->job;

	switch (q->verb) {
	case JOB_ADD:
		return inputs_add(p, &q->inputs, e);
	case JOB_CLOSE:
		j->input_done = true;
		return 0;
	case JOB_CANCEL:
		if (job_has_ended(j) && !j->cancelled)
			return err_set(e, EALREADY, "job %.*s has ended", STR_ARG(j->id));
		j->input_done = j->cancelled = true;
		return 0;
	case JOB_FINISH:
	case JOB_RETRY:
		return task_report(p, q, e);
	case JOB_CLEAN:
		return intermediates_remove(p, e);
	case JOB_DONE:
		j->done.ns = p->c->now_ns;
		return 0;
	case JOB_DROP:
		j->archived = true;
		return items_drop(p->c, j->account, j->id, e);
	case JOB_SHELL:
		j->shell = q->container;
		return 0;
	case JOB_HEARTBEAT:
		j->heartbeats += j->heartbeats >= 0;
		return 0;
	case JOB_LOGOUT:
		j->heartbeats = -1;
		j->input_done = true;
		return 0;
	default:
		return err_set(e, EINVAL, "unknown change of a job");
	}
}

COMMAND(cmd_job_change)
{
	struct job_change *q = in;
	struct progress p = { .c = c };
	struct str key = job_key(c->a, c->account, q->id);
	int more, found = txn_get(c->t, c->a, key, job_fields, &p.job, e);

	if (found <= 0)
		return found ?: err_set(e, EALREADY, "job %.*s has ended", STR_ARG(q->id));
	more = apply(&p, q, e);
	if (more < 0 || reducers_start(&p, e))
		return -1;
	*result = rec_encode_arena(c->a, removal_fields, &(struct removal){ more });
	if (q->verb == JOB_DROP && !more)
		return txn_del(c->t, key, e);
	return txn_put(c->t, key, job_fields, &p.job, e);
}

COMMAND(cmd_job_create)
{
	const struct job *q = in;
	struct job j = {
		.id = alloc_uuid(c),
		.account = c->account,
		.name = q->name,
		.home = q->home,
		.phases = q->phases,
		.caller = q->caller,
		.interactive = q->interactive,
		.created.ns = c->now_ns,
	};
	struct object_change directory = {
		.path = job_path(c->a, &j, ""),
		.object = { .directory = true, .meta.roles = j.caller.role_ids },
	};
	struct strs keys;

	if (job_check(&j, e) || account_there(c, e) ||
	    txn_keys(c->t, c->a, key_prefix(c->a, KEY_JOB, c->account), SIZE_MAX, &keys, e))
		return -1;
	if (keys.n >= JOBS_PER_ACCOUNT)
		return err_set(e, EDQUOT, "%d jobs are running; cancel one or wait",
		               JOBS_PER_ACCOUNT);
	if (j.name.n)
		pairs_add(c->a, &directory.object.meta.headers, STR(JOB_NAME_HEADER), j.name);
	if (object_apply_put(c, &directory, e))
		return -1;
	*result = rec_encode_arena(c->a, by_id_fields, &(struct by_id){ j.id });
	return txn_put(c->t, job_key(c->a, j.account, j.id), job_fields, &j, e);
}
