/* Finding this node's share of the jobs. A worker is named like its container, and is started for a
 * queue or a container of that name, so whatever a crash leaves behind is finished or removed. */
#include "api/job/jobs.h"

#include "api/background.h"
#include "api/handler.h"
#include "base/clock.h"
#include "codec/rec.h"
#include "model/node/node_kind.h"
#include "store/view_records.h"

#define WORKERS_MAX         256
#define WORKERS_PER_ACCOUNT 32
#define SWEEP_MS            30000 /* between searches for containers that have outlived their job */

static const struct background_limits limits = { WORKERS_MAX, WORKERS_PER_ACCOUNT,
	                                         .lasting = false };
/* Higher, since all other workers may be waiting for the room that a leftover container takes. */
static const struct background_limits cleanup_limits = { WORKERS_MAX + JOBS_PER_ACCOUNT,
	                                                 JOBS_PER_ACCOUNT, .lasting = false };

/* The next live manager in the ring of ids stands in for a node that is lost, removed or a worker.
 */
bool job_queue_is_ours(struct api *api, struct view_txn *t, struct str queue)
{
	auto_arena a = ARENA_INIT;
	struct str starts[] = { key_make(&a, KEY_NODE, str_head(queue, JOB_NODE_DIGITS)),
		                STR(KEY_NODE "/") };
	struct str owner = STR_NONE;

	for (size_t i = 0; i < 2 && !owner.n; i++) {
		auto_records s = view_keys_from(t, STR(KEY_NODE "/"), starts[i], NULL);

		if (s.failed)
			return false;
		while (!owner.n && view_keys_next(&s)) {
			struct node n = { 0 };

			if (rec_decode(&a, s.val, node_fields, &n, NULL) == 0 &&
			    !node_is_lost(&n) && node_is_manager(&n))
				owner = n.id;
		}
	}
	return str_eq(owner, api->node_id);
}

static void scan_queues(struct api *api, struct view_txn *t, const struct job *j)
{
	auto_arena a = ARENA_INIT;
	struct str prefix = job_list_prefix(&a, j, JOB_QUEUES), from = prefix;
	struct pair first;

	if (account_is_suspended_in(t, j->account))
		return;
	while (view_first(t, prefix, from, &first, NULL) == 1) {
		struct str queue, rest, name;

		str_cut(str_drop(first.key, prefix.n), '/', &queue, &rest);
		name = arena_printf(&a, JOB_CONTAINER_PREFIX "%.*s-%.*s", STR_ARG(j->id),
		                    STR_ARG(queue));
		if (job_queue_is_ours(api, t, queue))
			background_run_within(api, job_work, j->account, name, limits);
		from = arena_printf(&a, "%s%.*s/~", prefix.p, STR_ARG(queue));
	}
}

/* Those of one job, or with an empty `id` of all. Returns whether there are any. */
static bool scan_containers(struct api *api, struct view_txn *t, struct str login, struct str id)
{
	auto_arena a = ARENA_INIT;
	struct str key = arena_printf(&a, KEY_CONTAINER_NAME "/%.*s/" JOB_CONTAINER_PREFIX "%.*s",
	                              STR_ARG(login), STR_ARG(id));
	auto_records names = view_keys(t, key, NULL);
	bool any = names.failed;

	while (view_keys_next(&names)) {
		struct container c = { 0 };
		struct str rest;

		view_get(t, &a, key_make(&a, KEY_CONTAINER, login, names.val), container_fields, &c,
		         NULL);
		rest = str_drop(c.name, STR(JOB_CONTAINER_PREFIX).n + JOB_ID_LENGTH + 1);
		if (!rest.n || !pairs_get(&c.config.labels, STR(LABEL_JOB)))
			continue;
		any = true;
		if (job_queue_is_ours(api, t, rest))
			background_run_within(api, job_work, login, c.name, cleanup_limits);
	}
	return any;
}

static void sweep(struct api *api, struct view_txn *t)
{
	static int64_t next_ms;

	if (clock_mono_ms() < next_ms)
		return;
	auto_records accounts = view_keys(t, STR(KEY_ACCOUNT "/"), NULL);

	next_ms = clock_mono_ms() + SWEEP_MS;
	while (view_keys_next(&accounts))
		scan_containers(api, t, accounts.name, STR(""));
}

void jobs_scan(struct api *api, struct view_txn *t)
{
	auto_records all = view_records(t, STR(KEY_JOB "/"), job_fields, NULL);
	struct job j;

	sweep(api, t);
	while (RECORDS_NEXT(&all, &j))
		if (!job_has_ended(&j))
			scan_queues(api, t, &j);
		else if (!scan_containers(api, t, j.account, j.id) &&
		         job_queue_is_ours(api, t, j.home))
			background_run_within(api, job_archive, j.account, j.id, cleanup_limits);
}
