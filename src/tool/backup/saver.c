#include "tool/backup/saver.h"

#include "base/clock.h"

#include <errno.h>
#include <sys/param.h>

#define RENEW_MS 60000

static int renew(struct saver *s, struct err *e)
{
	if (clock_mono_ms() - s->renewed_ms < RENEW_MS)
		return 0;
	if (backup_step(&s->control,
	                &(struct backup_step){ STR("renew"), .name = s->next.backup.name }, NULL,
	                e) &&
	    e->code != EAGAIN)
		return -1;
	s->renewed_ms = clock_mono_ms();
	return 0;
}

int saver_leave_out(struct saver *s, const char *kind, struct str name, struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (!backup_was_rejected(e))
		return -1;
	err_wrap(e, "%s %.*s is not in the backup", kind, STR_ARG(name));
	buf_str(&s->next.problems, backup_problem(s->next.totals, &a, e));
	return 0;
}

/* --- responses --- */

ssize_t saver_response_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct saver *s = ctx;

	return renew(s, e) ? -1 : http_body_read(&s->c->http, p, n, e);
}

ssize_t saver_entry_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct saver *s = ctx;

	if (!s->unread.n && tar_data(s->tar, &s->unread, e))
		return -1;
	n = MIN(n, s->unread.n);
	bytes_copy(p, s->unread.p, n);
	s->unread = str_drop(s->unread, n);
	return (ssize_t)n;
}

int saver_each_entry(struct saver *s, saver_entry_fn *fn, void *ctx, struct err *e)
{
	const struct tar_limits limits = { .max_entries = INT64_MAX };
	struct source body = { saver_response_read, s };
	struct tar_entry entry;
	int more = 0, rc = 0;

	s->tar = tar_reader_new(body, &limits);
	while (!rc && (more = tar_next(s->tar, &entry, e)) > 0) {
		s->unread = STR_NONE;
		rc = fn(s, &entry, ctx, e);
	}
	if (!rc && (more < 0 || source_drain(body, 1 << 20, e) < 0)) {
		e->code = EIO;
		rc = -1;
	}
	tar_reader_free(s->tar);
	if (rc)
		http_client_release(&s->c->http);
	return rc;
}

int saver_add_blob(struct saver *s, struct str id, int64_t size, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str name = blob_piece(&a, id);
	struct str target =
		arena_printf(&a, "/triton/v1/backup/%s?size=%lld", name.p, (long long)size);

	if (inventory_reuse(&s->next, &s->previous, name))
		return 0;
	if (admin_open(s->c, "GET", target, STR_NONE, e))
		return -1;
	return inventory_add(&s->next, name, size, (struct source){ saver_response_read, s }, e);
}

/* --- the state --- */

int saver_read_state(struct saver *s, struct err *e)
{
	struct scratch *state = &s->next.state;

	arena_release(&s->listed);
	scratch_remove(state);
	if (scratch_make(state, e) || backup_to(s->c, state->path, e) ||
	    contents_read(state->path, &s->listed, &s->contents, e))
		return -1;
	s->next.backup.datacenter = arena_str(&s->next.a, s->contents.cluster.name);
	s->next.backup.cluster = arena_str(&s->next.a, s->contents.cluster.id);
	return 0;
}
