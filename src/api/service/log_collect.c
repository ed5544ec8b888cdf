/* Each manager keeps the logs of the tasks on itself, and on the workers whose deputy it is. The
 * shim knows nothing of that, so no container ever waits for the store. */
#include "api/service/kept_logs.h"

#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/log.h"
#include "base/size.h"
#include "base/version.h"
#include "codec/deflate.h"
#include "codec/rec.h"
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
#define KEPT_MINUTES  (7 * 24 * 60)
#define DEFAULT_SIZE  (INT64_C(1) << 30)
#define OBJECTS_MAX   50000
#define LIMIT_SHARE   10 /* logs leave most of an account's limits to its other objects */

struct expiry {
	struct api *api;
	int64_t now_ns;
	int64_t least; /* bytes that an object counts for, which limits their number */
	int64_t by_age[KEPT_MINUTES + 1]; /* first the bytes that there are, then those to delete */
	bool deleting;
};

/* The account sets its size in a header of the directory. */
static int64_t size_of(struct req *r, struct limits limits)
{
	struct str path = arena_printf(&r->arena, LOG_ROOT, STR_ARG(who(r)->login));
	struct object root;
	struct err ignored;
	int64_t size;

	if (object_stat(OBJECTS_OF(r), path, &root, &ignored) == 0 &&
	    size_parse(pairs_value(&root.meta.headers, "m-size"), &size, &ignored) == 0)
		return size;
	return MIN(DEFAULT_SIZE, (limits.storage ?: INT64_MAX) / LIMIT_SHARE);
}

/* Another manager may delete the same object, or append to it. */
static int object_expire(void *ctx, const struct log_object *l, struct err *e)
{
	struct expiry *x = ctx;
	int64_t age = MAX(x->now_ns - l->object->mtime.ns, 0) / NS_PER_MINUTE;
	int64_t *bytes = &x->by_age[MIN(age, KEPT_MINUTES)];
	int64_t weight = MAX(l->object->size, x->least);
	struct object_change q = { l->path, .conditions.match = l->object->id, .parents = true };
	bool due = x->deleting && *bytes > 0;
	auto_arena a = ARENA_INIT;

	*bytes += x->deleting ? -weight : weight;
	if (due && object_command((struct objects){ .api = x->api, .a = &a }, CMD_OBJECT_REMOVE, &q,
	                          NULL, e))
		return e->code == ENOENT || e->code == ESTALE ? 0 : -1;
	return 0;
}

static void expire(struct req *r, struct str login)
{
	struct objects o = OBJECTS_OF(r);
	struct str root = arena_printf(o.a, LOG_ROOT "/", STR_ARG(login));
	struct expiry *x = arena_new(o.a, struct expiry);
	struct account owner = { 0 };
	int64_t most, excess;
	struct err e;

	storage_get(o, key_make(o.a, KEY_ACCOUNT, login), account_fields, &owner, &e);
	most = MIN(OBJECTS_MAX, (owner.limits.objects ?: INT64_MAX) / LIMIT_SHARE + 1);
	excess = -MIN(size_of(r, owner.limits), OBJECT_SIZE_MAX);
	x->api = o.api;
	x->least = -excess / most;
	x->now_ns = agreed_known_ns();
	if (!x->now_ns || log_objects_walk(x->api, root, object_expire, x, &e))
		return;
	for (size_t age = 0; age < KEPT_MINUTES; age++)
		x->by_age[age] = excess += x->by_age[age];
	x->deleting = true;
	if (log_objects_walk(x->api, root, object_expire, x, &e) && e.code != EAGAIN)
		log_failed("old logs of services cannot be deleted", &e);
}

struct piece {
	struct source_slice old, remark;
	struct deflate *packer;
	int fd;
	int64_t left, lines;
};

static ssize_t lines_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct piece *p = ctx;
	ssize_t got = source_read(source_of_slice(&p->remark), to, n, e);

	if (!got && p->left) {
		if (fd_readable(p->fd, ANSWER_MS))
			got = source_read(source_of_fd(&p->fd), to, MIN(n, (size_t)p->left), e);
		if (got <= 0)
			return err_set(e, EAGAIN, "a node does not send a task's log");
		p->left -= got;
	}
	for (char *at = to, *end = at + got; (at = memchr(at, '\n', (size_t)(end - at))); at++)
		p->lines++;
	return got;
}

/* The members of a gzip file can be joined, so the old bytes stay as they are. */
static ssize_t piece_read(void *ctx, void *to, size_t n, struct err *e)
{
	struct piece *p = ctx;

	return source_read(source_of_slice(&p->old), to, n, e) ?: deflate_read(p->packer, to, n, e);
}

/* Reads that object into `p`, if new lines can be appended to it. */
static bool reopen(struct objects o, struct str path, struct piece *p)
{
	auto_reader *reader = NULL;
	struct log_object l = { 0 };
	struct object obj;
	struct err ignored;
	char *bytes;

	if (object_stat(o, path, &obj, &ignored) || !log_object_parse(&obj, &l) ||
	    obj.size >= OPEN_BYTES || obj.mtime.ns / NS_PER_DAY != agreed_now_ns() / NS_PER_DAY ||
	    !(reader = object_open(o, STR_NONE, &obj, 0, obj.size, &ignored)))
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

/* Writes the bytes of an object with the lines that come from `fd`, and completes `q`. */
static int stage(struct objects o, struct str prefix, const struct task *t, int fd,
                 struct log_span span, struct task_log_keep *q, struct err *e)
{
	struct object_write w = { .size = -1, .parents = true };
	struct piece p = { .fd = fd, .left = span.bytes };
	auto_buf remark = BUF_INIT(256);
	char now[RFC3339_MAX] = "";
	struct object_change put;
	int rc;

	clock_rfc3339(agreed_now_ns(), now);
	if (span.gap)
		jsonlog_line(&remark, LOG_GAP, strlen(LOG_GAP), 1, now);
	p.remark = (struct source_slice){ .p = remark.p, .n = remark.n };
	q->to = (struct log_span){ .file = span.file, .offset = span.offset + span.bytes };
	q->objects += !reopen(o, path_of(o.a, prefix, q->objects), &p);
	w.path = path_of(o.a, prefix, q->objects);
	p.packer = deflate_new((struct source){ lines_read, &p });
	rc = object_stage(o, &w, (struct source){ piece_read, &p }, &put, e);
	deflate_free(p.packer);
	put.object.meta.type = STR("application/gzip");
	pairs_add(o.a, &put.object.meta.headers, STR("m-log"),
	          arena_printf(o.a, "%lld %lld %lld %.*s", (long long)p.lines,
	                       (long long)q->to.file, (long long)q->to.offset, STR_ARG(t->node)));
	q->put = rec_encode_arena(o.a, object_change_fields, &put);
	return rc;
}

/* Without `wanted` it only tells the planner that an ended task need not wait. */
static int task_collect(struct req *r, struct task *t, bool wanted, struct err *e)
{
	for (int64_t left = ROUND_BYTES; left > 0;) {
		auto_arena a = ARENA_INIT;
		struct objects o = { .api = api_of(r), .a = &a };
		struct task_log_keep q = { t->service, t->id, t->kept, t->kept,
			                   .objects = t->log_objects };
		struct logs_call call = { .tail = -1, .from = t->kept, .undecoded = true };
		struct str service = service_key(&a, t->account, t->service);
		struct service s = { 0 };
		struct log_span span = { 0 };
		auto_fd fd = -1;

		if (wanted && task_log_open(r, t, call, &fd, &span, e))
			return -1;
		if (!span.bytes && !task_has_ended(t))
			return 0;
		if (storage_get(o, service, service_fields, &s, e) != 1 ||
		    (span.bytes && stage(o, log_path_prefix(&a, &s, t), t, fd, span, &q, e)) ||
		    storage_command(o, t->account, CMD_TASK_LOG_KEEP, task_log_keep_fields, &q,
		                    NULL, NULL, e))
			return -1;
		t->kept = q.to;
		t->log_objects = q.objects;
		left -= MAX(span.bytes, OPEN_BYTES);
		if (!span.bytes || (!span.more && !task_has_ended(t)))
			break;
	}
	return 0;
}

/* `below` is "LOGIN", or "LOGIN/SERVICE" for the tasks whose logs the planner awaits. */
static struct tasks tasks_of_ours(struct api *api, struct view_txn *t, struct arena *a,
                                  struct str below)
{
	auto_records all = view_records(t, key_prefix(a, KEY_TASK, below), task_fields, NULL);
	int64_t awaited_ns = agreed_now_ns() - LOG_PATIENCE_NS;
	struct tasks out = { 0 };

	for (struct task task; RECORDS_NEXT(&all, &task);) {
		bool awaited = task_has_ended(&task) && task.changed.ns > awaited_ns;

		if (task_log_is_open(&task) && (awaited || str_find(below, '/') < 0) &&
		    background_node_is_ours(api, t, task.node)) {
			ARENA_APPEND(a, &out, task);
			rec_copy(a, task_fields, &out.v[out.n - 1], &task);
		}
	}
	return out;
}

/* A task that fails does not stop the others, but a node that is silent is not asked again. */
static void collect(struct req *r, struct str below)
{
	bool wanted = size_of(r, (struct limits){ 0 }) > 0, grown = false;
	struct strs silent = { 0 };
	struct tasks tasks = { 0 };
	auto_view view = { 0 };
	struct err e = { 0 };

	if (api_view(r, &view, &e) == 0)
		tasks = tasks_of_ours(api_of(r), &view, &r->arena, below);
	view_end(&view);
	for (struct task *t = tasks.v; t < tasks.v + tasks.n; t++) {
		int64_t objects = t->log_objects, began_ms = clock_mono_ms();

		if (!strs_has(&silent, t->node) && task_collect(r, t, wanted, &e) &&
		    clock_mono_ms() - began_ms >= ANSWER_MS)
			strs_add(&r->arena, &silent, t->node);
		grown |= t->log_objects > objects;
	}
	if (grown && str_eq(below, who(r)->login))
		expire(r, below);
	if (!e.code || e.code == ESTALE)
		return;
	if (e.code != EAGAIN && e.code != ENOENT)
		log_warn("the logs of services are not kept", L("account", who(r)->login),
		         L("why", (const char *)e.msg));
	clock_sleep_ms(RETRY_MS);
}

/* No account waits for another's thread, so a flood delays only its own account. */
void kept_logs_scan(struct api *api, struct view_txn *t)
{
	static int64_t next_ms, rounds;
	const struct background_limits any = { SIZE_MAX, SIZE_MAX, false };
	const struct background_limits few = { SIZE_MAX, 4, false };
	auto_records due = view_keys(t, STR(KEY_SERVICE_DUE "/"), NULL);
	auto_records all = view_keys(t, STR(KEY_ACCOUNT "/"), NULL);
	struct cluster dc = { 0 };
	struct str login, id;

	if (view_cluster(t, &all.a, &dc, NULL) != 1 || dc.records < RECORDS_KEPT_LOGS)
		return;
	if (clock_mono_ms() >= next_ms) {
		while (view_keys_next(&all)) {
			if (tasks_of_ours(api, t, &all.a, all.name).n)
				background_run_within(api, collect, all.name, all.name, any);
			if (rounds % EXPIRY_ROUNDS == 0 &&
			    view_count(t, key_prefix(&all.a, KEY_OBJECT, all.name, STR("reports"))))
				background_run_within(api, expire, all.name, all.name, any);
		}
		next_ms = clock_mono_ms() + PERIOD_MS;
		rounds++;
	}
	while (view_keys_next(&due))
		if (tasks_of_ours(api, t, &due.a, due.name).n &&
		    str_cut(due.name, '/', &login, &id))
			background_run_within(api, collect, login, due.name, few);
}
