#include "tool/backup/backup.h"

#include "base/clock.h"
#include "os/fd.h"
#include "tool/request.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#define STATUS     "/triton/v1/backup/status"
#define ANSWER_MAX (64 << 20)

int backup_call(struct admin *c, struct arena *a, const char *method, struct str target,
                const struct field *f, void *out, struct err *e)
{
	struct str answer;

	if (admin_open(c, method, target, STR_NONE, e) ||
	    http_body(&c->http, a, ANSWER_MAX, &answer, e))
		return -1;
	return f ? json_decode(a, answer, f, out, e) : 0;
}

int backup_status_get(struct admin *c, struct backup_status *out, struct err *e)
{
	return admin_ask(c, "GET", STR(STATUS), backup_status_fields, out, e);
}

int backup_step(struct admin *c, const struct backup_step *q, struct backup_status *before,
                struct err *e)
{
	http_client_release(&c->http); /* it may have been idle for long */
	if (admin_send(c, "POST", STR(STATUS), backup_step_fields, q, e))
		return -1;
	return before ? admin_decode(c, backup_status_fields, before, e) : 0;
}

bool backup_was_rejected(const struct err *e)
{
	return e->code == EIO || e->code == EAGAIN;
}

void backup_progress(const struct backup_totals *t, const char *doing)
{
	static int64_t shown_ms, period_ms;
	auto_arena a = ARENA_INIT;
	bool terminal;

	if (clock_mono_ms() - shown_ms < period_ms)
		return;
	terminal = isatty(STDERR_FILENO);
	shown_ms = clock_mono_ms();
	if (terminal || period_ms)
		fprintf(stderr, "%s: %lld objects, %lld images, %lld volumes, %.*s%s", doing,
		        (long long)t->objects, (long long)t->images, (long long)t->volumes,
		        STR_ARG(table_size(&a, t->bytes)), terminal ? "\033[K\r" : "\n");
	period_ms = terminal ? 200 : 10000;
}

void backup_progress_end(void)
{
	if (isatty(STDERR_FILENO))
		fputs("\033[K", stderr);
}

struct str backup_problem(struct backup_totals *t, struct arena *a, const struct err *why)
{
	struct str line = arena_printf(a, "%.*s\n", STR_ARG(table_clean(a, str_of(why->msg))));

	t->problems++;
	backup_progress_end();
	fprintf(stderr, "triton: warning: %s", line.p);
	return line;
}

int scratch_make(struct scratch *s, struct err *e)
{
	snprintf(s->dir, sizeof s->dir, "%s/triton-backup.XXXXXX", getenv("TMPDIR") ?: "/tmp");
	if (!mkdtemp(s->dir))
		return err_sys(e, "create %s", s->dir);
	snprintf(s->path, sizeof s->path, "%s/state", s->dir);
	return 0;
}

void scratch_remove(struct scratch *s)
{
	if (!s->path[0])
		return;
	unlink(s->path);
	rmdir(s->dir);
	s->path[0] = 0;
}

int scratch_file(struct err *e)
{
	auto_scratch s = { 0 };
	int fd;

	if (scratch_make(&s, e))
		return -1;
	fd = open(s.path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	return fd < 0 ? err_sys(e, "create %s", s.path) : fd;
}

int scratch_write(void *fd, const void *p, size_t n, struct err *e)
{
	if (fd_write_all(*(int *)fd, p, n) == 0)
		return 0;
	return err_sys(e, "write a temporary file in %s ($TMPDIR)", getenv("TMPDIR") ?: "/tmp");
}

int scratch_append(int fd, struct source from, struct err *e)
{
	char chunk[64 << 10];
	ssize_t n;

	while ((n = source_read(from, chunk, sizeof chunk, e)) > 0)
		if (scratch_write(&fd, chunk, (size_t)n, e))
			return -1;
	if (n)
		e->code = EIO;
	return (int)n;
}

int scratch_empty(int fd, struct err *e)
{
	return ftruncate(fd, 0) || lseek(fd, 0, SEEK_SET) ? err_sys(e, "empty a temporary file")
	                                                  : 0;
}
