/* Appends to this node's audit log (audit/files.h) from any thread of the api role. A line costs
 * one write(2) and is not synced. No request fails because its line cannot be written: the next
 * line that can says how many were dropped. */
#include "api/audit.h"

#include "base/clock.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/metrics.h"
#include "model/op.h"

#include <errno.h>
#include <pthread.h>
#include <sys/stat.h>

#define ASK_MS   1000
#define CHECK_MS 1000 /* between looks at a file, and between tries to get one */
#define AGAIN_MS 10000

/* Anybody can cause these, and would otherwise replace all refusals within seconds. */
#define ANONYMOUS_BURST   1000
#define ANONYMOUS_EACH_MS 100

static struct writer {
	pthread_mutex_t lock;
	int fd;
	off_t bytes;
	int64_t check_ms, ask_ms; /* not before */
	int64_t anonymous_ms;     /* when the rate limit will have its whole burst again */
	int64_t dropped;
	bool failing;
	struct buf line;
} writers[AUDIT_LOGS];

static struct ipc_client *serve_role;

static void report(struct writer *w, const struct err *e)
{
	if (!w->failing)
		log_failed("cannot write the audit log; requests are served without it", e);
	w->failing = true;
}

/* Until serve responds, the file that we have goes on growing. */
static void next_file(struct writer *w)
{
	auto_arena a = ARENA_INIT;
	int fd = -1;
	struct ipc_call call = { .op = OP_AUDIT_FILE,
		                 .in_fields = revision_fields,
		                 .in = &(struct revision){ .n = w - writers },
		                 .out_fds = &fd,
		                 .out_fds_max = 1,
		                 .timeout_ms = ASK_MS };
	struct err e;

	if (ipc_call(serve_role, &a, &call, &e)) {
		w->ask_ms = clock_mono_ms() + (e.code == ETIMEDOUT ? AGAIN_MS : CHECK_MS);
		report(w, &e);
		return;
	}
	fd_close(&w->fd);
	w->fd = fd;
	w->bytes = lseek(fd, 0, SEEK_END);
}

/* Root may have deleted or emptied it to make room. */
static void check_file(struct writer *w, int64_t now_ms)
{
	struct stat st;

	if (w->fd >= 0 && now_ms >= w->check_ms) {
		w->check_ms = now_ms + CHECK_MS;
		if (fstat(w->fd, &st) || !st.st_nlink)
			fd_close(&w->fd);
		else
			w->bytes = st.st_size;
	}
	if ((w->fd < 0 || w->bytes >= AUDIT_FILE_BYTES) && now_ms >= w->ask_ms)
		next_file(w);
}

static bool append(struct writer *w)
{
	struct err e;
	ssize_t n;

	if (w->fd < 0 || w->bytes >= (off_t)2 * AUDIT_FILE_BYTES)
		return false;
	n = write(w->fd, w->line.p, w->line.n);
	if (n == (ssize_t)w->line.n) {
		w->bytes += n;
		w->failing = false;
		return true;
	}
	if (n >= 0)
		errno = ENOSPC;
	err_sys(&e, "write");
	report(w, &e);
	if (n > 0 && ftruncate(w->fd, lseek(w->fd, 0, SEEK_END) - n))
		fd_close(&w->fd); /* serve ends the half line */
	return false;
}

static bool admit_anonymous(struct writer *w, int64_t now_ms)
{
	if (w->anonymous_ms < now_ms)
		w->anonymous_ms = now_ms;
	if (w->anonymous_ms - now_ms >= (int64_t)ANONYMOUS_BURST * ANONYMOUS_EACH_MS)
		return false;
	w->anonymous_ms += ANONYMOUS_EACH_MS;
	return true;
}

void audit_write(struct arena *a, enum audit_log log, struct audit_line *entry)
{
	struct writer *w = &writers[log];
	int64_t now_ms = clock_mono_ms();
	bool written = false;

	pthread_mutex_lock(&w->lock);
	if (log != AUDIT_REFUSALS || entry->account.n || admit_anonymous(w, now_ms)) {
		check_file(w, now_ms);
		entry->time.ns = clock_wall_ns();
		entry->dropped = w->dropped;
		audit_encode(a, entry, &w->line);
		written = append(w);
	}
	w->dropped = written ? 0 : w->dropped + 1;
	pthread_mutex_unlock(&w->lock);
	if (!written)
		metrics.audit_dropped++;
}

void audit_writer_start(struct ipc_client *serve)
{
	serve_role = serve;
	for (struct writer *w = writers; w < writers + AUDIT_LOGS; w++) {
		pthread_mutex_init(&w->lock, NULL);
		w->fd = -1;
		next_file(w);
	}
}
