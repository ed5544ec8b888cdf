#include "model/object/job.h"

#include "model/keys.h"

#include <errno.h>

#define NAME_BYTES 255
#define SIZE_LIMIT (1 << 24) /* of memory and disk, in their units */

const struct field job_phase_fields[] = {
	FIELD(1, job_phase, type, "type", FIELD_OMIT_EMPTY),
	FIELD(2, job_phase, exec, "exec", FIELD_OMIT_EMPTY),
	FIELD(3, job_phase, init, "init", FIELD_OMIT_EMPTY),
	FIELD(4, job_phase, image, "image", FIELD_OMIT_EMPTY),
	FIELD(5, job_phase, assets, "assets", FIELD_OMIT_EMPTY),
	FIELD(6, job_phase, count, "count", FIELD_OMIT_EMPTY),
	FIELD(7, job_phase, memory, "memory", FIELD_OMIT_EMPTY),
	FIELD(8, job_phase, disk, "disk", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field job_stats_fields[] = {
	FIELD(1, job_stats, errors, "errors", 0),        FIELD(2, job_stats, outputs, "outputs", 0),
	FIELD(3, job_stats, retries, "retries", 0),      FIELD(4, job_stats, tasks, "tasks", 0),
	FIELD(5, job_stats, tasks_done, "tasksDone", 0), FIELD_END,
};

static const struct field job_caller_fields[] = {
	FIELD(1, job_caller, user_id, "user_id", 0),
	FIELD(2, job_caller, roles, "roles", 0),
	FIELD(3, job_caller, address, "address", 0),
	FIELD(4, job_caller, user_agent, "user_agent", 0),
	FIELD(5, job_caller, role_ids, "role_ids", 0),
	FIELD_END,
};

const struct field job_fields[] = {
	FIELD(1, job, id, "id", 0),
	FIELD(2, job, account, "account", 0),
	FIELD(3, job, name, "name", 0),
	FIELD(4, job, home, "home", 0),
	FIELD_LIST(5, job, phases, "phases", 0, job_phase_fields, struct job_phase),
	FIELD_OBJ(6, job, caller, "caller", 0, job_caller_fields),
	FIELD_OBJ(7, job, stats, "stats", 0, job_stats_fields),
	FIELD(8, job, created, "created", 0),
	FIELD(9, job, done, "done", 0),
	FIELD(10, job, input_done, "input_done", 0),
	FIELD(11, job, cancelled, "cancelled", 0),
	FIELD(12, job, archived, "archived", 0),
	FIELD(13, job, inputs, "inputs", 0),
	FIELD(14, job, input_bytes, "input_bytes", 0),
	FIELD(15, job, next_phase, "next_phase", 0),
	FIELD(16, job, interactive, "interactive", 0),
	FIELD(17, job, shell, "shell", 0),
	FIELD(18, job, heartbeats, "heartbeats", 0),
	FIELD_KEEP_UNKNOWN(job, unknown),
	FIELD_END,
};

const struct field job_item_fields[] = {
	FIELD(1, job_item, number, "number", 0),
	FIELD(2, job_item, phase, "phase", 0),
	FIELD(3, job_item, reducer, "reducer", 0),
	FIELD(4, job_item, tries, "tries", 0),
	FIELD(5, job_item, path, "path", 0),
	FIELD(6, job_item, origin, "origin", 0),
	FIELD(7, job_item, code, "code", 0),
	FIELD(8, job_item, message, "message", 0),
	FIELD(9, job_item, stderr_path, "stderr_path", 0),
	FIELD_END,
};

const struct field job_change_fields[] = {
	FIELD(1, job_change, verb, "verb", 0),
	FIELD(2, job_change, id, "id", 0),
	FIELD(3, job_change, inputs, "inputs", 0),
	FIELD(4, job_change, queue, "queue", 0),
	FIELD(5, job_change, number, "number", 0),
	FIELD_OBJ(6, job_change, output, "output", 0, object_change_fields),
	FIELD(7, job_change, code, "code", 0),
	FIELD(8, job_change, message, "message", 0),
	FIELD(9, job_change, container, "container", 0),
	FIELD(10, job_change, split, "split", 0),
	FIELD_END,
};

static int phase_check(const struct job_phase *p, struct err *e)
{
	bool reduces = str_is(p->type, "reduce");

	if (!reduces && !str_is(p->type, "map"))
		return err_set(e, EINVAL, "type must be map or reduce");
	if (!p->exec.n)
		return err_set(e, EINVAL, "exec must be a command");
	if (p->count < 0 || p->count > (reduces ? JOB_REDUCERS_MAX : 1))
		return err_set(e, EINVAL, "count is for reducers, at most %d", JOB_REDUCERS_MAX);
	if (p->memory < 0 || p->memory > SIZE_LIMIT || p->disk < 0 || p->disk > SIZE_LIMIT)
		return err_set(e, EINVAL, "memory (MiB) or disk (GiB) is out of range");
	if (p->assets.n > JOB_ASSETS_MAX)
		return err_set(e, EINVAL, "there are more than %d assets", JOB_ASSETS_MAX);
	return 0;
}

int job_check(const struct job *j, struct err *e)
{
	if (j->name.n > NAME_BYTES)
		return err_set(e, EINVAL, "a job's name has at most %d bytes", NAME_BYTES);
	if (!j->phases.n || j->phases.n > JOB_PHASES_MAX)
		return err_set(e, EINVAL, "a job has 1 to %d phases", JOB_PHASES_MAX);
	for (size_t i = 0; i < j->phases.n; i++)
		if (phase_check(&j->phases.v[i], e))
			return err_wrap(e, "phase %zu", i);
	return 0;
}

struct str job_key(struct arena *a, struct str login, struct str id)
{
	return key_make(a, KEY_JOB, login, id);
}

struct str job_list_prefix(struct arena *a, const struct job *j, const char *list)
{
	return arena_printf(a, KEY_JOB_ITEM "/%.*s/%.*s/%s/", STR_ARG(j->account), STR_ARG(j->id),
	                    list);
}

const char *job_queue_list(struct arena *a, struct str queue)
{
	return arena_printf(a, JOB_QUEUES "/%.*s", STR_ARG(queue)).p;
}

const char *job_reducer_list(struct arena *a, int64_t phase, int64_t reducer)
{
	return arena_printf(a, "reduce-%d-%d", (int)phase, (int)reducer).p;
}

struct str job_path(struct arena *a, const struct job *j, const char *name)
{
	return arena_printf(a, "/%.*s/jobs/%.*s%s%s", STR_ARG(j->account), STR_ARG(j->id),
	                    *name ? "/" : "", name);
}
