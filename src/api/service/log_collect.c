/* Each manager collects the logs of the tasks on itself and on the workers whose deputy it is. The
 * shim knows nothing of that, so no container ever waits for the store. */
#include "api/service/kept_logs.h"

#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/service.h"
#include "os/fd.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define PERIOD_MS    30000
#define RETRY_MS     3000
#define ANSWER_MS    5000
#define BATCH_BYTES  (2 << 20)
#define BATCH_TASKS  1000
#define APPEND_TRIES 3

/* A segment is written again with the new parts until it has this size or age. That bounds the
 * number of segments by the bytes that are kept, whatever the number of tasks and nodes. */
#define OPEN_BYTES (256 << 10)
#define OPEN_NS    (6 * NS_PER_HOUR)

struct pace {
	_Atomic int64_t round_ms, retry_ms; /* the next full round; no attempt before */
};

static pthread_mutex_t paces_lock = PTHREAD_MUTEX_INITIALIZER;
static struct map paces; /* by login */

struct round {
	struct req *r;
	struct objects o;
	struct log_keep batch;
	struct buf parts, room;
	struct map silent; /* nodes */
	bool progressed;
};

static struct pace *pace_of(struct str login)
{
	struct pace *pace;

	pthread_mutex_lock(&paces_lock);
	pace = map_get(&paces, login);
	if (!pace)
		map_put(&paces, login, pace = or_die(calloc(1, sizeof *pace)));
	pthread_mutex_unlock(&paces_lock);
	return pace;
}

static int commit(struct objects o, const struct log_keep *q, struct err *e)
{
	return storage_command(o, STR_NONE, CMD_LOG_KEEP, log_keep_fields, q, NULL, NULL, e);
}

/* --- writing --- */

/* Returns the bytes that logs leave free for objects, above a disk's reserve. */
static int64_t headroom_of(struct view_txn *t, struct arena *a)
{
	int64_t least = INT64_C(4) << 30;
	struct nodes all = { 0 };

	view_nodes(t, a, &all, NULL);
	for (size_t i = 0; i < all.n; i++)
		least = MIN(least, all.v[i].disk / 20);
	return least;
}

/* One copy is better than none, and the repair makes the other. */
static int holders_open(struct blob_writer *w, struct blob_label *label, struct err *e)
{
	struct storage_view storage;
	struct strs skip = { 0 };
	auto_view t = { 0 };
	int64_t room;

	if (view_begin(w->o.api->view, &t, e) || storage_view_read(&t, w->o.a, &storage, e))
		return -1;
	room = label->size + headroom_of(&t, w->o.a);
	view_end(&t);
	label->generation = storage.generation;
	if (storage.settings.bucket.n)
		return blob_writer_add_bucket(w, storage.settings.bucket, e);
	while (w->holders.n < OBJECT_COPIES_DEFAULT &&
	       blob_writer_add(w, &storage.holders, &w->holders, &skip, w->o.api->node_id, room,
	                       e) == 0)
		;
	return w->holders.n ? 0 : -1;
}

/* Returns the bytes of the open segment and sets q->base, if there is one that can be read. */
static struct str base_read(struct objects o, struct log_keep *q)
{
	auto_reader *reader = NULL;
	struct log_segment s;
	struct err ignored;
	char *bytes;

	if (log_segment_find(o, q->account, INT64_MAX, true, &s, &ignored) <= 0 ||
	    s.end - s.start >= OPEN_BYTES || agreed_now_ns() - s.began.ns >= OPEN_NS)
		return STR_NONE;
	reader = log_segment_open(o, STR_NONE, &s, s.start, s.end, &ignored);
	bytes = arena_alloc(o.a, (size_t)(s.end - s.start));
	if (!reader ||
	    source_read_full(object_source(reader), bytes, (size_t)(s.end - s.start), &ignored) < 0)
		return STR_NONE;
	q->base = s.end;
	return str_make(bytes, (size_t)(s.end - s.start));
}

/* The label has no MD5, so after a restore the file is collected and not put into lost+found. */
static int append(struct round *c, bool extend, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_writer w = { .o = { c->o.api, &a }, .id = rand_hex(&a, BLOB_ID_DIGITS) };
	struct log_keep q = c->batch;
	struct str base = extend ? base_read(w.o, &q) : STR_NONE, rest = buf_as_str(&c->parts);
	struct blob_label label = { .size = (int64_t)(base.n + rest.n) };
	struct err ignored;

	if (holders_open(&w, &label, e))
		return -1;
	while (rest.n) {
		struct str old = str_head(base, BLOB_BLOCK),
			   new = str_head(rest, BLOB_BLOCK - old.n);

		bytes_copy(blob_writer_block(&w), old.p, old.n);
		bytes_copy(blob_writer_block(&w) + old.n, new.p, new.n);
		if (blob_writer_send(&w, old.n + new.n, e))
			return -1;
		base = str_drop(base, old.n);
		rest = str_drop(rest, new.n);
	}
	q.added = (int64_t)c->parts.n;
	q.blob = w.id;
	q.holders = w.holders;
	q.sealed = view_newest(w.o.api->view);
	if (blob_writer_seal(&w, &label, e) == 0 && commit(w.o, &q, e) == 0)
		return 0;
	for (size_t i = 0; i < w.holders.n && e->code != EAGAIN && e->code != ETIMEDOUT; i++)
		blob_record(w.o, BLOB_DISCARD, w.holders.v[i], w.id, &ignored);
	return -1;
}

static int flush(struct round *c, struct err *e)
{
	if (!c->parts.n && c->batch.tasks.n && commit(c->o, &c->batch, e))
		return -1;
	for (int tries = 1; c->parts.n && append(c, tries < APPEND_TRIES, e); tries++)
		if (e->code != ESTALE || api_fresh(c->o.api, c->o.a, e))
			return -1;
	c->progressed |= c->batch.tasks.n > 0;
	c->batch = (struct log_keep){ .account = c->batch.account };
	c->parts.n = 0;
	return 0;
}

/* --- collecting --- */

static ssize_t read_in_time(void *fd, void *to, size_t n, struct err *e)
{
	if (!fd_readable(*(int *)fd, ANSWER_MS))
		return err_set(e, ETIMEDOUT, "a node does not send a task's log");
	return source_read(source_of_fd(fd), to, n, e);
}

static void progress_note(struct round *c, const struct log_progress *p)
{
	struct log_keep *b = &c->batch;

	if (!b->tasks.n || !str_eq(b->tasks.v[b->tasks.n - 1].task, p->task))
		b->tasks.v = arena_more(c->o.a, b->tasks.v, b->tasks.n++, sizeof *p);
	b->tasks.v[b->tasks.n - 1] = *p;
}

/* The node may be a worker, so only its lines are believed, and not whose they are. */
static void part_add(struct round *c, const struct task *t, struct log_progress *p,
                     struct log_part part)
{
	p->cursor.origin = p->cursor.origin ?: part.next.file;
	p->cursor.next = part.next;
	p->cursor.lines += part.lines;
	progress_note(c, p);
	c->batch.newest_ns = MAX(c->batch.newest_ns, part.newest_ns);
	log_part_add(&c->parts, &(struct log_part){ part.lines, part.newest_ns, part.packed,
	                                            .service = t->service, .task = t->id,
	                                            .node = t->node, .slot = t->slot });
}

/* Only the store's errors end the round. */
static int task_collect(struct round *c, const struct task *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd fd = -1;
	struct log_progress p = { .service = t->service, .task = t->id };
	struct logs_from_call call = { .logs = { t->container, t->account, .tail = -1 },
		                       .pack = true };
	struct ipc_call ask = { .op = OP_LOGS_FROM,
		                .in_fields = logs_from_call_fields,
		                .in = &call,
		                .out_fds = &fd,
		                .out_fds_max = 1,
		                .timeout_ms = ANSWER_MS };
	struct log_part part = { 0 };
	struct err why = { 0 };

	if (storage_get((struct objects){ c->o.api, &a },
	                key_make(&a, KEY_LOG_CURSOR, t->account, t->service, t->id),
	                task_cursor_fields, &p.cursor, e) < 0)
		return -1;
	if (p.cursor.complete)
		return 0;
	p.lines_before = p.cursor.lines;
	call.from = p.cursor.next;
	part.last = api_ask(c->r, &a, t->node, &ask, &why) == 0 && fd < 0;
	while (fd >= 0 && !part.last) {
		arena_release(&a);
		if (log_part_read(&a, (struct source){ read_in_time, &fd }, &c->room, &part,
		                  &why) <= 0)
			break;
		if (part.lines)
			part_add(c, t, &p, part);
		if (c->parts.n >= BATCH_BYTES) {
			if (flush(c, e))
				return -1;
			p.lines_before = p.cursor.lines;
		}
	}
	if (why.code == EAGAIN || why.code == ETIMEDOUT)
		map_put(&c->silent, t->node, c);
	p.cursor.complete = part.last && !why.code && task_has_ended(t);
	if (p.cursor.complete)
		progress_note(c, &p);
	return c->batch.tasks.n >= BATCH_TASKS ? flush(c, e) : 0;
}

/* Lists the tasks of ours that have a key of that kind. */
static int tasks_list(struct api *api, struct view_txn *t, struct arena *a, const char *kind,
                      struct str login, struct tasks *out, struct err *e)
{
	auto_records all = view_keys(t, key_prefix(a, kind, login), e);
	struct map ours = { 0 }; /* by node: 1 no, 2 yes */

	while (view_keys_next(&all)) {
		struct task task = { 0 };

		view_get(t, &all.a, key_make(&all.a, KEY_TASK, login, all.name), task_fields, &task,
		         NULL);
		if (!task.container.n || !task.started.ns)
			continue;
		if (!map_count(&ours, task.node))
			map_count_set(&ours, task.node,
			              1u + background_node_is_ours(api, t, task.node));
		if (map_count(&ours, task.node) == 1)
			continue;
		out->v = arena_more(a, out->v, out->n, sizeof task);
		rec_copy(a, task_fields, &out->v[out->n++], &task);
	}
	map_release(&ours);
	return all.failed ? -1 : 0;
}

static int collect(struct round *c, const char *kind, struct err *e)
{
	struct tasks tasks = { 0 };
	auto_view t = { 0 };

	if (api_view(c->r, &t, e) ||
	    tasks_list(c->o.api, &t, c->o.a, kind, c->batch.account, &tasks, e))
		return -1;
	view_end(&t);
	for (size_t i = 0; i < tasks.n; i++)
		if (!map_get(&c->silent, tasks.v[i].node) && task_collect(c, &tasks.v[i], e))
			return -1;
	return flush(c, e);
}

/* --- expiry --- */

/* Returns whether so few disks have room left that uploads are about to fail. */
static bool is_crowded(const struct storage_view *s, int64_t headroom)
{
	int64_t roomy = 0;

	for (const struct holder *h = s->holders.v; h < s->holders.v + s->holders.n; h++)
		roomy += !h->draining && h->free >= headroom / 2;
	return !s->settings.bucket.n &&
	       roomy < placement_possible(&s->holders, OBJECT_COPIES_DEFAULT);
}

/* One manager has the leader drop what has expired, is in the way of objects, or is lost. */
static int expire(struct round *c, struct err *e)
{
	struct log_keep q = { .account = c->batch.account };
	struct log_segment s = { 0 };
	struct storage_health health;
	struct storage_view storage;
	auto_view t = { 0 };
	struct blob b;

	if (api_view(c->r, &t, e) || storage_view_read(&t, c->o.a, &storage, e) ||
	    storage_health_read(&t, &health, e))
		return -1;
	if (!holder_is_first_up(&storage.holders, c->o.api->node_id))
		return 0;
	q.crowded = is_crowded(&storage, headroom_of(&t, c->o.a));
	view_end(&t);
	while (health.lost && q.drop.n < LOG_DROPS_MAX &&
	       log_segment_find(c->o, q.account, s.end, false, &s, e) > 0)
		if (blob_get(c->o, s.blob, &b, e) == 0 &&
		    placement_judge(&storage.holders, &b.copies).health == BLOB_LOST)
			strs_add(c->o.a, &q.drop, log_segment_key(c->o.a, q.account, s.end));
	return commit(c->o, &q, e);
}

/* --- when --- */

static int round_run(struct round *c, bool full, struct err *e)
{
	struct kept_log log = { 0 };
	int found = storage_get(c->o, key_make(c->o.a, KEY_KEPT_LOG, c->batch.account),
	                        kept_log_fields, &log, e);

	if (found <= 0)
		return found ?: commit(c->o, &c->batch, e);
	if (full && log.bytes && expire(c, e))
		return -1;
	if (!log.size)
		return 0;
	return collect(c, KEY_LOG_DUE, e) ?: full ? collect(c, KEY_TASK, e) : 0;
}

static void account_keep(struct req *r, struct str login)
{
	struct round c = { .r = r,
		           .o = OBJECTS_OF(r),
		           .batch.account = login,
		           .parts = BUF_INIT(BATCH_BYTES + 2 * LOG_PART_MAX),
		           .room = BUF_INIT(LOG_PART_MAX) };
	struct pace *pace = pace_of(login);
	int64_t began_ms = clock_mono_ms();
	bool full = began_ms >= pace->round_ms;
	struct err e = { 0 };
	int rc = round_run(&c, full, &e);

	if (rc || !(full || c.progressed))
		pace->retry_ms = clock_mono_ms() + RETRY_MS;
	if (full && (rc == 0 || e.code == ENOSPC))
		pace->round_ms = began_ms + PERIOD_MS;
	if (rc && e.code != EAGAIN && e.code != EALREADY && e.code != ENOENT)
		log_warn("the logs of services are not kept", L("account", login),
		         L("why", (const char *)e.msg));
	buf_release(&c.parts);
	buf_release(&c.room);
	map_release(&c.silent);
}

/* Looks at each account that has a key of that kind, and at no more than one of its keys. */
static void accounts_scan(struct api *api, struct view_txn *t, const char *kind)
{
	auto_arena a = ARENA_INIT;
	struct str prefix = arena_printf(&a, "%s/", kind), from = prefix;
	struct pair first;

	while (view_first(t, prefix, from, &first, NULL) == 1) {
		struct str login, rest;
		struct tasks due = { 0 };
		struct pace *pace;

		str_cut(str_drop(first.key, prefix.n), '/', &login, &rest);
		from = arena_printf(&a, "%s/%.*s/\xff", kind, STR_ARG(login));
		pace = pace_of(login);
		if (clock_mono_ms() >= pace->retry_ms &&
		    (clock_mono_ms() >= pace->round_ms ||
		     (tasks_list(api, t, &a, KEY_LOG_DUE, login, &due, NULL) == 0 && due.n)))
			background_run(api, account_keep, login, login);
	}
}

void kept_logs_scan(struct api *api, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct cluster dc = { 0 };

	if (view_cluster(t, &a, &dc, NULL) != 1 || dc.records < RECORDS_KEPT_LOGS)
		return;
	accounts_scan(api, t, KEY_SERVICE);
	accounts_scan(api, t, KEY_LOG_SEGMENT);
}
