/* The commands on the kept logs of services. */
#include "store/cmd/kept_log.h"

#include "base/version.h"
#include "model/kept_log.h"
#include "store/cmd/object.h"
#include "store/service/task.h"

#include <errno.h>
#include <sys/param.h>

#define AWAIT_NS (15 * NS_PER_SECOND)

static struct str task_log_key(struct command_env *c, const char *kind, const struct task *t)
{
	return key_make(c->a, kind, t->account, t->service, t->id);
}

static int kept_load(struct command_env *c, struct str login, struct kept_log *out, struct err *e)
{
	struct str key = key_make(c->a, KEY_KEPT_LOG, login);

	*out = (struct kept_log){ .size = txn_has(c->t, key) ? 0 : KEPT_LOG_SIZE_DEFAULT };
	if (!txn_has(c->t, key_make(c->a, KEY_ACCOUNT, login)))
		return err_set(e, ENOENT, "there is no account %.*s", STR_ARG(login));
	return txn_get(c->t, c->a, key, kept_log_fields, out, e);
}

/* Returns 1 if it was there. The blob's bytes are charged to nobody. */
static int segment_drop(struct command_env *c, struct kept_log *log, struct str key,
                        struct log_segment *s, struct err *e)
{
	struct edit uncharged = edit_of(c, STR_NONE);
	int found = txn_get(c->t, c->a, key, log_segment_fields, s, e);

	if (found <= 0)
		return found;
	log->bytes -= s->end - s->start;
	return blob_release(&uncharged, s->blob, e) || txn_del(c->t, key, e) ? -1 : 1;
}

static bool is_obsolete(struct command_env *c, struct str login, const struct log_segment *s)
{
	bool readable = false;

	for (size_t i = 0; i < s->services.n && !readable; i++)
		readable = txn_has(c->t, service_key(c->a, login, s->services.v[i]));
	return !readable || c->now_ns - s->written.ns > KEPT_LOG_DAYS * NS_PER_DAY;
}

/* Drops segments from the front while they are obsolete, or more than `size` bytes are kept. The
 * newest may exceed any size but 0. */
static int trim_and_save(struct command_env *c, struct str login, struct kept_log *log,
                         int64_t size, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_LOG_SEGMENT, login);
	struct strs first;

	for (int i = 0; i < LOG_DROPS_MAX && log->bytes; i++) {
		struct log_segment s = { 0 };

		if (txn_keys(c->t, c->a, prefix, 1, &first, e) ||
		    (first.n && txn_get(c->t, c->a, first.v[0], log_segment_fields, &s, e) < 0))
			return -1;
		if (!first.n || (!is_obsolete(c, login, &s) &&
		                 (log->bytes <= size || (size && s.end == log->end))))
			break;
		if (segment_drop(c, log, first.v[0], &(struct log_segment){ 0 }, e) < 0)
			return -1;
	}
	return txn_put(c->t, key_make(c->a, KEY_KEPT_LOG, login), kept_log_fields, log, e);
}

static int append(struct command_env *c, const struct log_keep *q, struct kept_log *log,
                  struct err *e)
{
	struct object_change blob = { .holders = q->holders, .sealed = q->sealed };
	struct log_segment s = { .start = log->end, .began = { c->now_ns } };
	struct edit uncharged = edit_of(c, STR_NONE);
	struct storage storage;
	int found = 1;

	if (q->base) {
		s = (struct log_segment){ 0 };
		found = segment_drop(c, log, log_segment_key(c->a, q->account, q->base), &s, e);
	}
	if (found <= 0 || (q->base && q->base != log->end))
		return found < 0 ? -1 : err_set(e, ESTALE, "another node has appended meanwhile");
	s.end = log->end += q->added;
	s.blob = q->blob;
	s.written.ns = c->now_ns;
	s.newest_ns = MAX(s.newest_ns, q->newest_ns);
	for (const struct log_progress *p = q->tasks.v; p < q->tasks.v + q->tasks.n; p++)
		if (p->cursor.lines > p->lines_before && !strs_has(&s.services, p->service))
			strs_add(c->a, &s.services, p->service);
	log->bytes += s.end - s.start;
	blob.object = (struct object){ .blob = s.blob,
		                       .size = s.end - s.start,
		                       .copies = OBJECT_COPIES_DEFAULT };
	/* The nodes begin to repair and scrub once the store has its record. */
	if (blob_create(&uncharged, &blob, e) || storage_load(c, &storage, e) ||
	    storage_save(c, &storage, e))
		return -1;
	return txn_put(c->t, log_segment_key(c->a, q->account, s.end), log_segment_fields, &s, e);
}

static int advance(struct command_env *c, const struct log_keep *q, struct log_progress *p,
                   int64_t end, struct err *e)
{
	struct str key = key_make(c->a, KEY_LOG_CURSOR, q->account, p->service, p->task);
	struct str due = key_make(c->a, KEY_LOG_DUE, q->account, p->service, p->task);
	struct task_cursor old = { 0 };

	if (txn_get(c->t, c->a, key, task_cursor_fields, &old, e) < 0)
		return -1;
	if (old.lines != p->lines_before ||
	    !txn_has(c->t, task_key(c->a, q->account, p->service, p->task)))
		return err_set(e, EALREADY, "task %.*s has changed meanwhile", STR_ARG(p->task));
	p->cursor.from = old.lines ? old.from : end - q->added;
	p->cursor.to = p->cursor.lines > old.lines ? end : old.to;
	if (p->cursor.complete && txn_has(c->t, due) &&
	    (txn_del(c->t, due, e) || service_due(c, q->account, p->service, c->now_ns, e)))
		return -1;
	return txn_put(c->t, key, task_cursor_fields, &p->cursor, e);
}

static int check_upgraded(struct command_env *c, struct err *e)
{
	if (records_known(c, RECORDS_KEPT_LOGS))
		return 0;
	return err_set(e, EPERM, "keeping logs needs every node upgraded; see triton node list");
}

COMMAND(cmd_log_keep)
{
	const struct log_keep *q = in;
	struct str prefix = key_prefix(c->a, KEY_LOG_SEGMENT, q->account);
	struct kept_log log;

	if (operators_only(c, e) || check_upgraded(c, e) || kept_load(c, q->account, &log, e) < 0)
		return -1;
	if ((uint64_t)q->added > INT32_MAX || q->drop.n > LOG_DROPS_MAX)
		return err_set(e, EINVAL, "invalid change of kept logs");
	if (q->added && append(c, q, &log, e))
		return -1;
	for (size_t i = 0; i < q->tasks.n; i++)
		if (advance(c, q, &q->tasks.v[i], log.end, e))
			return -1;
	for (size_t i = 0; i < q->drop.n; i++)
		if (str_starts(q->drop.v[i], prefix) &&
		    segment_drop(c, &log, q->drop.v[i], &(struct log_segment){ 0 }, e) < 0)
			return -1;
	return trim_and_save(c, q->account, &log, q->crowded ? log.bytes / 4 * 3 : log.size, e);
}

COMMAND(cmd_log_retention)
{
	int64_t size = ((const struct kept_log *)in)->size;
	struct kept_log log;

	if (check_upgraded(c, e) || kept_load(c, c->account, &log, e) < 0)
		return -1;
	if (size < 0)
		return err_set(e, EINVAL, "the size of kept logs cannot be negative");
	if (size > MAX(KEPT_LOG_SIZE_MAX, log.size) && !c->operator_)
		return err_set(e, EPERM, "only an operator can keep more than %d GiB of logs",
		               (int)(KEPT_LOG_SIZE_MAX >> 30));
	log.size = size;
	return trim_and_save(c, c->account, &log, size, e);
}

int kept_log_await(struct command_env *c, const struct service *s, const struct task *t,
                   struct err *e)
{
	struct str due = task_log_key(c, KEY_LOG_DUE, t);
	int64_t since_ns = number_get(c, due, c->now_ns), step_ns;
	struct task_cursor cursor = { 0 };
	struct kept_log log;
	int collected = kept_load(c, t->account, &log, e);

	if (collected < 0 || txn_get(c->t, c->a, task_log_key(c, KEY_LOG_CURSOR, t),
	                             task_cursor_fields, &cursor, e) < 0)
		return -1;
	if (!collected || !log.size || s->removed || !t->started.ns || cursor.complete ||
	    place_lost(c, t->node) || since_ns > c->now_ns || since_ns + AWAIT_NS <= c->now_ns)
		return txn_del(c->t, due, e);
	step_ns = number_get(c, key_make(c->a, KEY_SERVICE_DUE, t->account, t->service), INT64_MAX);
	if (number_put(c, due, since_ns, e))
		return -1;
	return service_due(c, t->account, t->service, MIN(step_ns ?: 1, since_ns + AWAIT_NS), e)
	               ?: 1;
}

int kept_log_forget_task(struct command_env *c, const struct task *t, struct err *e)
{
	return txn_del(c->t, task_log_key(c, KEY_LOG_DUE, t), e)
	               ?: txn_del(c->t, task_log_key(c, KEY_LOG_CURSOR, t), e);
}

int kept_log_forget_account(struct command_env *c, struct str login, struct err *e)
{
	struct kept_log log;
	int found = kept_load(c, login, &log, e);

	if (found <= 0 || trim_and_save(c, login, &log, 0, e))
		return found ? -1 : 0;
	return log.bytes ? 1 : txn_del(c->t, key_make(c->a, KEY_KEPT_LOG, login), e);
}
