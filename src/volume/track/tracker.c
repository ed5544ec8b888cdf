#include "volume/track/tracker.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "ipc/sandbox.h"
#include "os/extents.h"
#include "os/fd.h"
#include "os/writers.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define MARKS_MAX      512
#define OWNER_KEPT_MAX 8
#define MEMORY_MAX     (24 << 20)
#define KEPT_MS        (INT64_C(26) * 3600 * 1000) /* a daily backup still finds its mark */
#define IDLE_MS        10000
#define TICK_MS        1000
#define NICENESS       (-10) /* the rings must not fill while it waits for a processor */

struct mark {
	uint64_t id, owner;
	struct page_set written; /* until the next mark */
	/* Of a kept one. */
	int file;
	size_t file_bytes;
	uint64_t base; /* the one that its client had resumed */
	int64_t used_ms;
};

struct client {
	int fd;
	uint64_t owner, base, mark;
};

struct tracker {
	struct tracker_config config;
	struct tracker_answer facts; /* what all answers have in common */
	struct block_trace *trace;   /* NULL: facts.status says why */
	int epoll;
	struct mark marks[MARKS_MAX]; /* oldest first */
	size_t count, clients;
	bool ends;
};

/* --- marks: a pointer to one holds until any is dropped --- */

static struct mark *mark_find(struct tracker *t, uint64_t id)
{
	for (size_t i = 0; i < t->count; i++)
		if (t->marks[i].id == id)
			return &t->marks[i];
	return NULL;
}

static void mark_drop(struct tracker *t, struct mark *m)
{
	if (!m)
		return;
	if (m > t->marks)
		page_set_add_all(&m[-1].written, &m->written);
	page_set_release(&m->written);
	fd_close(&m->file);
	memmove(m, m + 1, (size_t)(t->marks + --t->count - m) * sizeof *m);
}

static void mark_leave(struct tracker *t, const struct client *c)
{
	struct mark *m = mark_find(t, c->mark);

	if (m && m->file < 0)
		mark_drop(t, m);
}

static size_t memory_of(const struct tracker *t)
{
	size_t bytes = 0;

	for (const struct mark *m = t->marks; m < t->marks + t->count; m++)
		bytes += m->written.count * sizeof(struct page_leaf) + m->file_bytes;
	return bytes;
}

static void marks_trim(struct tracker *t)
{
	const int64_t now_ms = clock_mono_ms();

	for (size_t i = t->count; i--;)
		if (t->marks[i].file >= 0 && now_ms - t->marks[i].used_ms > KEPT_MS)
			mark_drop(t, &t->marks[i]);
	while (t->count == MARKS_MAX || memory_of(t) > MEMORY_MAX)
		mark_drop(t, t->marks);
}

/* A loss may show late, so it ends all marks. */
static void collect(struct tracker *t)
{
	auto_page_set unwanted = { 0 };
	enum block_verdict verdict = block_trace_collect(
		t->trace, t->count ? &t->marks[t->count - 1].written : &unwanted);

	t->facts.proven = verdict == BLOCKS_PROVEN;
	if (verdict <= BLOCKS_LOST && t->count)
		log_info(
			"lost track of writes to the disk; the next copies read whole files",
			L("why", (const char *)(verdict == BLOCKS_LOST ? "the disk has counted more"
		                                                       : "too many at once")));
	while (verdict <= BLOCKS_LOST && t->count)
		mark_drop(t, t->marks);
	marks_trim(t);
}

/* --- requests: each says whether the mark was known, and leaves the answer's file in *file --- */

/* The snapshot of this mark was stored, so the next will not build on the one before. */
static bool resume(struct tracker *t, struct client *c, uint64_t id, int *file)
{
	struct mark *m = mark_find(t, id);

	if (!m || m->owner != c->owner || m->file < 0 || c->mark)
		return false;
	c->base = c->mark = id;
	m->used_ms = clock_mono_ms();
	*file = dup(m->file);
	mark_drop(t, mark_find(t, m->base));
	return true;
}

static bool take(struct tracker *t, struct client *c, int *file)
{
	const struct mark *since = mark_find(t, c->mark);
	auto_page_set written = { 0 };

	for (const struct mark *m = since; m && m < t->marks + t->count; m++)
		page_set_add_all(&written, &m->written);
	mark_leave(t, c);
	c->mark = rand_u64() | 1;
	t->marks[t->count++] = (struct mark){ .id = c->mark, .owner = c->owner, .file = -1 };
	*file = memfd_create("written", MFD_CLOEXEC);
	return since && page_set_write(&written, *file, &(int64_t){ 0 });
}

/* Another mark with the same base is that of a snapshot which has failed. */
static bool keep(struct tracker *t, const struct client *c, int *given)
{
	struct mark *m = mark_find(t, c->mark);
	struct stat st;

	if (!m || m->file >= 0 || fstat(*given, &st))
		return false;
	m->file = fd_take(given);
	m->file_bytes = (size_t)st.st_size;
	m->base = c->base;
	m->used_ms = clock_mono_ms();
	for (size_t i = t->count, kept = 1; i--;) {
		m = &t->marks[i];
		if (m->owner == c->owner && m->file >= 0 && m->id != c->mark &&
		    ((c->base && m->base == c->base) || ++kept > OWNER_KEPT_MAX))
			mark_drop(t, m);
	}
	return true;
}

static bool answer(struct tracker *t, struct client *c)
{
	auto_fd given = -1, file = -1;
	struct tracker_request q;
	struct tracker_answer a;
	bool known = true;

	if (fd_recv(c->fd, &q, sizeof q, &given, &(size_t){ 1 }, NULL) != sizeof q)
		return false;
	if (q.op == TRACKER_DISTRUST) {
		send(t->config.parent, "", 1, MSG_NOSIGNAL);
		t->ends = true;
	} else if (t->trace) {
		collect(t);
		known = q.op == TRACKER_RESUME ? resume(t, c, q.mark, &file)
		        : q.op == TRACKER_KEEP ? keep(t, c, &given)
		                               : take(t, c, &file);
	}
	a = t->facts;
	a.mark = c->mark;
	if (!known)
		a.status = TRACKING_LOST;
	return fd_send(c->fd, &a, sizeof a, &file, file >= 0, NULL) == 0;
}

/* --- the process --- */

static int watch(struct tracker *t, int fd, void *what)
{
	return epoll_ctl(t->epoll, EPOLL_CTL_ADD, fd,
	                 &(struct epoll_event){ .events = EPOLLIN, .data.ptr = what });
}

static void client_free(struct tracker *t, struct client *c)
{
	mark_leave(t, c);
	epoll_ctl(t->epoll, EPOLL_CTL_DEL, c->fd, NULL);
	fd_close(&c->fd);
	free(c);
	t->clients--;
}

static void client_accept(struct tracker *t)
{
	struct client *c = or_die(calloc(1, sizeof *c));

	c->fd = -1;
	t->clients++;
	t->ends = !fd_recv(t->config.parent, &c->owner, sizeof c->owner, &c->fd, &(size_t){ 1 },
	                   NULL);
	if (fd_nonblock(c->fd, true) || watch(t, c->fd, c))
		client_free(t, c);
}

int tracker_introduce(int tracker, int client, uint64_t owner, struct err *e)
{
	return fd_send(tracker, &owner, sizeof owner, &client, 1, e);
}

/* A kind belongs here once test/tracking/guest has passed on it. */
static bool was_tried(const struct block_device *d)
{
	static const char *const kinds[] = { "vd", "sd", "nvme", "loop", "lvm", "raid1" };

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (strcmp(d->kind, kinds[i]) == 0)
			return true;
	return false;
}

static enum tracking trace_start(struct tracker *t, struct err *e)
{
	auto_fd dir = t->config.dir;
	struct block_device device;
	struct block_trace *trace;
	struct stat st;

	if (fstat(dir, &st) || !extents_are_supported(dir))
		return TRACKING_NO_FILE_SYSTEM;
	if (block_device_open(&device, st.st_dev, e) || !was_tried(&device))
		return TRACKING_NO_DEVICE;
	if (write_barrier_is_refused(dir))
		return TRACKING_NO_BARRIER;
	trace = block_trace_open(&device, t->config.ring_bytes, e);
	if (!trace)
		return TRACKING_NO_KERNEL;
	if (tracker_probe(trace, &device, dir, e))
		return e->code == ENODATA && device.multipath ? TRACKING_NO_MULTIPATH
		                                              : TRACKING_NO_PROBE;
	t->trace = trace;
	t->facts.device = st.st_dev;
	t->facts.pages = device.sectors * 512 / PAGE_BYTES;
	return TRACKING_WORKS;
}

static int confine(uid_t uid, struct err *e)
{
	static const char *const calls[] = {
		"read",
		"write",
		"writev",
		"pread64",
		"pwrite64",
		"close",
		"dup",
		"fcntl",
		"fstat",
		"epoll_ctl",
		"epoll_wait",
		"epoll_pwait",
		"recvmsg",
		"sendmsg",
		"sendto",
		"memfd_create",
		"mmap",
		"munmap",
		"mremap",
		"mprotect",
		"madvise",
		"brk",
		"getrandom",
		"getpid",
		"clock_gettime",
		"restart_syscall",
		"exit",
		"exit_group",
		NULL,
	};

	setpriority(PRIO_PROCESS, 0, NICENESS);
	return sandbox_enter(&(struct sandbox){ uid, uid, .root = "", .syscalls = calls }, e);
}

/* It shares the trace's epoll set, because a ring reports to only one poll that it is half full. */
void tracker_run(struct tracker_config config)
{
	struct tracker t = { .config = config };
	struct err e = { 0 };

	t.facts.status = trace_start(&t, &e);
	if (e.code)
		log_info("writes to the disk cannot be tracked", L("why", (const char *)e.msg));
	t.epoll = t.trace ? block_trace_fd(t.trace) : epoll_create1(EPOLL_CLOEXEC);
	if (watch(&t, config.parent, &t) || confine(config.uid, &e))
		return;
	for (int64_t needed_ms = clock_mono_ms();
	     !t.ends && clock_mono_ms() < needed_ms + IDLE_MS;) {
		struct epoll_event ready = { 0 };

		epoll_wait(t.epoll, &ready, 1, TICK_MS);
		if (ready.data.ptr == &t)
			client_accept(&t);
		else if (!ready.data.ptr && t.trace)
			collect(&t);
		else if (ready.data.ptr && !answer(&t, ready.data.ptr))
			client_free(&t, ready.data.ptr);
		if (t.count || t.clients)
			needed_ms = clock_mono_ms();
	}
}
