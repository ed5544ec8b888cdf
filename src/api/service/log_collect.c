/* Copies the logs of tasks to the object store. Each manager does that for the tasks on itself, and
 * on the workers whose deputy it is. The shim knows nothing of it, so no container ever waits for
 * the store. See kept_logs.h. */
#include "api/service/kept_logs.h"

#include "api/object/blobs.h"
#include "api/problem/list.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/deflate.h"
#include "codec/rec.h"
#include "model/node/tidy.h"
#include "model/service/task_ended.h"
#include "object/disk.h"
#include "os/fd.h"
#include "sched/rollout.h"
#include "store/view_records.h"

#include <errno.h>
#include <sys/param.h>

#define PERIOD_MS     30000
#define EXPIRY_ROUNDS 120 /* an hour */
#define RETRY_MS      2000
#define ANSWER_MS     5000
#define ROUND_BYTES   (64 << 20) /* of one task, so that a flood leaves time for the others */
#define OPEN_BYTES    (64 << 10) /* a smaller object of today is written again with new lines */

/* --- one object --- */

/* An object consists of its old bytes, and then, compressed, a remark and the new lines. */
struct piece {
	struct source_slice old, remark;
	struct deflate *packer;
	int fd;         /* from which the new lines come */
	int64_t unread; /* bytes of them */
	int64_t lines;  /* in all */
};

static int64_t lines_count(const char *text, size_t n)
{
	int64_t lines = 0;

	for (size_t i = 0; i < n; i++)
		lines += text[i] == '\n';
	return lines;
}

static ssize_t node_read(struct piece *p, void *to, size_t n, struct err *e)
{
	ssize_t got = 0;

	if (fd_readable(p->fd, ANSWER_MS))
		got = source_read(source_of_fd(&p->fd), to, MIN(n, (size_t)p->unread), e);
	if (got <= 0)
		return err_set(e, EAGAIN, "a node does not send a task's log");
	p->unread -= got;
	return got;
}

static ssize_t lines_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct piece *p = ctx;
	ssize_t got = source_read(source_of_slice(&p->remark), to, n, e);

	if (got == 0 && p->unread)
		got = node_read(p, to, n, e);
	if (got > 0)
		p->lines += lines_count(to, (size_t)got);
	return got;
}

/* The members of a gzip file can be joined, so the old bytes stay as they are. */
static ssize_t piece_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct piece *p = ctx;
	ssize_t got = source_read(source_of_slice(&p->old), to, n, e);

	return got ? got : deflate_read(p->packer, to, n, e);
}

/* Reads that object into `p`, if new lines can be appended to it. */
static bool reopen(struct objects o, struct str path, struct piece *p)
{
	auto_reader *reader = NULL;
	struct log_object l = { 0 };
	struct object obj;
	struct err ignored;
	char *bytes;

	if (object_stat(o, path, &obj, &ignored) || !log_object_parse(&obj, &l))
		return false;
	if (obj.size >= OPEN_BYTES || obj.mtime.ns / NS_PER_DAY != agreed_now_ns() / NS_PER_DAY)
		return false;
	reader = object_open(o, STR_NONE, &obj, 0, obj.size, &ignored);
	if (!reader)
		return false;
	bytes = arena_alloc(o.a, (size_t)obj.size);
	if (source_read_full(object_source(reader), bytes, (size_t)obj.size, &ignored) != obj.size)
		return false;
	p->old = (struct source_slice){ .p = bytes, .n = (size_t)obj.size };
	p->lines = l.lines;
	return true;
}

static struct str path_of(struct arena *a, struct str prefix, int64_t number)
{
	return arena_printf(a, "%.*s%06lld.json.gz", STR_ARG(prefix), (long long)number);
}

static void gap_remark(struct buf *out)
{
	char now[RFC3339_MAX] = "";

	clock_rfc3339(agreed_now_ns(), now);
	jsonlog_line(out, LOG_GAP, strlen(LOG_GAP), 1, now);
}

/* Writes the bytes of an object with the lines that come from `fd`, and completes `q`. */
static int stage(struct objects o, struct str prefix, const struct task *t, int fd,
                 struct log_span span, struct task_log_keep *q, struct err *e)
{
	struct object_write w = { .size = -1, .parents = true };
	struct piece p = { .fd = fd, .unread = span.bytes };
	auto_buf remark = BUF_INIT(256);
	struct object_change put;
	int rc;

	if (span.gap)
		gap_remark(&remark);
	p.remark = (struct source_slice){ .p = remark.p, .n = remark.n };
	if (!reopen(o, path_of(o.a, prefix, q->objects), &p))
		q->objects++;
	w.path = path_of(o.a, prefix, q->objects);
	p.packer = deflate_new((struct source){ lines_read, &p });
	rc = object_stage(o, &w, (struct source){ piece_read, &p }, &put, e);
	deflate_free(p.packer);
	if (rc)
		return -1;

	q->to = (struct log_span){ .file = span.file, .offset = span.offset + span.bytes };
	put.object.meta.type = STR("application/gzip");
	pairs_add(o.a, &put.object.meta.headers, STR("m-log"),
	          arena_printf(o.a, "%lld %lld %lld %.*s", (long long)p.lines,
	                       (long long)q->to.file, (long long)q->to.offset, STR_ARG(t->node)));
	q->put = rec_encode_arena(o.a, object_change_fields, &put);
	return 0;
}

/* --- one task --- */

/* Stores the span's lines and moves the task's mark past them. An empty span tells the planner that
 * the log is complete. */
static int span_keep(struct req *r, struct task *t, int fd, struct log_span span, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = api_of(r), .a = &a };
	struct task_log_keep q = { .service = t->service,
		                   .task = t->id,
		                   .from = t->kept,
		                   .to = t->kept,
		                   .objects = t->log_objects };
	struct service s = { 0 };
	int found = storage_get(o, service_key(&a, t->account, t->service), service_fields, &s, e);

	if (found < 0)
		return -1;
	if (!found)
		return err_set(e, ESTALE, "the service has been removed meanwhile");
	if (span.bytes && stage(o, log_path_prefix(&a, &s, t), t, fd, span, &q, e))
		return -1;
	if (storage_command(o, t->account, CMD_TASK_LOG_KEEP, task_log_keep_fields, &q, NULL, NULL,
	                    e))
		return -1;
	t->kept = q.to;
	t->log_objects = q.objects;
	t->log_error = STR_NONE;
	return 0;
}

enum outcome {
	COLLECTED,
	OVERTAKEN,   /* the task's record has changed, so the next scan has to look again */
	NODE_FAILED, /* it did not hand out the log */
	STORE_FAILED,
};

/* Without `wanted` it only tells the planner that an ended task need not wait. */
static enum outcome task_collect(struct req *r, struct task *t, bool wanted, struct err *e)
{
	for (int64_t left = ROUND_BYTES; left > 0;) {
		struct logs_call call = { .tail = -1, .from = t->kept, .undecoded = true };
		struct log_span span = { 0 };
		auto_fd fd = -1;

		if (wanted && task_log_open(r, t, call, &fd, &span, e))
			return NODE_FAILED;
		if (!span.bytes && !task_has_ended(t))
			break;
		if (span_keep(r, t, fd, span, e))
			return e->code == ESTALE ? OVERTAKEN : STORE_FAILED;
		/* A task that has ended gets one more round, whose empty span completes its log. */
		if (!span.bytes || (!span.more && !task_has_ended(t)))
			break;
		left -= MAX(span.bytes, OPEN_BYTES);
	}
	return COLLECTED;
}

/* The task's record makes the error a problem of its account. One that only says the same with
 * other figures is not written again. */
static void error_record(struct req *r, const struct task *t, struct str error)
{
	const struct task_log_error q = { .service = t->service, .task = t->id, .error = error };
	struct err ignored;

	if (!error.n == !t->log_error.n)
		return;
	storage_command(OBJECTS_OF(r), t->account, CMD_TASK_LOG_ERROR, task_log_error_fields, &q,
	                NULL, NULL, &ignored);
}

/* --- the tasks of an account --- */

/* `asked` remembers the answer for each node. */
static bool node_is_ours(struct api *api, struct view_txn *t, struct str node, struct map *asked)
{
	enum { OURS = 1, THEIRS };

	if (!node.n)
		return false;
	if (!map_count(asked, node))
		map_count_set(asked, node, background_node_is_ours(api, t, node) ? OURS : THEIRS);
	return map_count(asked, node) == OURS;
}

static struct str node_of_task(struct view_records *task)
{
	static const struct field node_only[] = { FIELD(6, task, node, "node", 0), FIELD_END };
	struct task brief = { 0 };

	return rec_decode_one(&task->a, task->val, node_only, &brief, NULL) ? STR_NONE : brief.node;
}

/* `below` is "LOGIN", or "LOGIN/SERVICE" for the tasks whose logs the planner awaits. Every node
 * asks for those after each step of a service. */
static struct tasks tasks_of_ours(struct api *api, struct view_txn *t, struct arena *a,
                                  struct str below)
{
	bool only_awaited = str_find(below, '/') >= 0;
	auto_records all =
		view_keys(t, key_prefix(a, only_awaited ? KEY_TASK_ENDED : KEY_TASK, below), NULL);
	int64_t awaited_ns = agreed_now_ns() - LOG_PATIENCE_NS;
	struct tasks out = { 0 };
	auto_map asked = { 0 };

	while (view_keys_next(&all)) {
		struct task task = { 0 };
		bool awaited;

		if (!node_is_ours(api, t, only_awaited ? all.val : node_of_task(&all), &asked) ||
		    view_get(t, &all.a, key_make(&all.a, KEY_TASK, below, all.name), task_fields,
		             &task, NULL) != 1)
			continue;
		awaited = task_has_ended(&task) && task.changed.ns > awaited_ns;
		if (!task_log_is_open(&task) || (only_awaited && !awaited))
			continue;
		ARENA_APPEND(a, &out, task);
		rec_copy(a, task_fields, &out.v[out.n - 1], &task);
	}
	return out;
}

struct round {
	struct req *r;
	bool wanted;        /* the account keeps logs at all */
	struct strs silent; /* nodes that are not asked again, since each time takes seconds */
	bool grown;         /* there is a new object */
	bool failed;
	struct err lasting; /* the first error that will not pass by itself */
};

static void round_visit(struct round *round, struct task *t)
{
	int64_t objects = t->log_objects, began_ms = clock_mono_ms();
	enum outcome outcome;
	struct err e;

	if (strs_has(&round->silent, t->node))
		return;
	outcome = task_collect(round->r, t, round->wanted, &e);
	round->grown |= t->log_objects > objects;
	if (outcome == COLLECTED)
		error_record(round->r, t, STR_NONE);
	if (outcome == COLLECTED || outcome == OVERTAKEN)
		return;

	round->failed = true;
	if (clock_mono_ms() - began_ms >= ANSWER_MS)
		strs_add(&round->r->arena, &round->silent, t->node);
	if (e.code == EAGAIN || e.code == ENOENT) /* an election, or a container that has gone */
		return;
	if (outcome == STORE_FAILED)
		error_record(round->r, t, str_of(e.msg));
	if (!round->lasting.code)
		round->lasting = e;
}

/* A task that fails does not stop the others. */
static void collect(struct req *r, struct str below)
{
	struct round round = { .r = r, .wanted = kept_logs_size(r, (struct limits){ 0 }) > 0 };
	struct tasks tasks = { 0 };
	auto_view view = { 0 };

	if (api_view(r, &view, &round.lasting) == 0)
		tasks = tasks_of_ours(api_of(r), &view, &r->arena, below);
	else
		round.failed = true;
	view_end(&view);
	for (size_t i = 0; i < tasks.n; i++)
		round_visit(&round, &tasks.v[i]);
	if (round.grown && str_eq(below, who(r)->login))
		kept_logs_expire(r, below);
	if (round.lasting.code)
		log_warn("the logs of services are not kept", L("account", who(r)->login),
		         L("why", (const char *)round.lasting.msg));
	if (round.failed)
		clock_sleep_ms(RETRY_MS);
}

/* That one problem then stands for those of all services. */
static bool lists_full_disk(const struct problem_search *s)
{
	for (size_t i = 0; s->dc && i < s->dc->nodes.n; i++) {
		const struct node_status *n = &s->dc->nodes.v[i];

		if (!n->stale && disk_is_short(n->disk, n->disk_free))
			return true;
	}
	return false;
}

int check_kept_logs(struct problem_search *s, const void *record, struct err *e)
{
	const struct service *service = record;
	struct problem p = { .account = service->account,
		             .kind = STR("service"),
		             .name = service->spec.name };
	struct tasks all;

	if (service_tasks(s->a, s->t, service, &all, e))
		return -1;
	s->work += (int64_t)all.n;
	for (const struct task *t = all.v; t < all.v + all.n && !service->removed; t++) {
		if (!task_log_is_open(t) || !t->log_error.n)
			continue;
		if (!str_contains(t->log_error, BLOB_DISK_FULL))
			problem_reportf(s, p, "its logs are not kept: %.*s", STR_ARG(t->log_error));
		else if (!lists_full_disk(s))
			problem_reportf(
				s, p,
				"its logs are not kept: %.*s; an operator must make room there",
				STR_ARG(t->log_error));
		break;
	}
	return 0;
}

/* --- scanning --- */

/* No account waits for another's thread, so a flood delays only its own account. */
static void accounts_scan(struct api *api, struct view_txn *t, bool expires)
{
	const struct background_limits any = { .all = SIZE_MAX, .per_account = SIZE_MAX };
	auto_records all = view_keys(t, STR(KEY_ACCOUNT "/"), NULL);

	while (view_keys_next(&all)) {
		if (tasks_of_ours(api, t, &all.a, all.name).n)
			background_run_within(api, collect, all.name, all.name, any);
		if (expires &&
		    view_count(t, key_prefix(&all.a, KEY_OBJECT, all.name, STR("reports"))))
			background_run_within(api, kept_logs_expire, all.name, all.name, any);
	}
}

/* The planner keeps a service due while it waits for the log of a task that has ended. */
static void due_services_scan(struct api *api, struct view_txn *t)
{
	const struct background_limits few = { .all = SIZE_MAX, .per_account = 4 };
	auto_records due = view_keys(t, STR(KEY_SERVICE_DUE "/"), NULL);
	struct str login, id;

	while (view_keys_next(&due))
		if (str_cut(due.name, '/', &login, &id) &&
		    tasks_of_ours(api, t, &due.a, due.name).n)
			background_run_within(api, collect, login, due.name, few);
}

void kept_logs_scan(struct api *api, struct view_txn *t)
{
	static int64_t next_ms, rounds;

	if (clock_mono_ms() >= next_ms) {
		accounts_scan(api, t, rounds % EXPIRY_ROUNDS == 0);
		next_ms = clock_mono_ms() + PERIOD_MS;
		rounds++;
	}
	due_services_scan(api, t);
}
