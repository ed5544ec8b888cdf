/* Forces each order of two changes to a file's end and the steps of a pass. Every such order has a
 * file of its own. The product's processes stop at each step, until the changes that belong there
 * are made.
 *
 * A direct append is reported before the file's size grows. To a pass, that looks like an append
 * at the step SIZED. */
#include "tracking/judge.h"

#include "os/extents.h"
#include "volume/track/tracker.h"

#include <linux/falloc.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/mman.h>

#define START      (COPY_BLOCK - 3 * PAGE_BYTES) /* before it, each file is a hole */
#define FIRST_SIZE (COPY_BLOCK - PAGE_BYTES - 4 * SECTOR)
#define SEVERAL    (2 * PAGE_BYTES + SECTOR) /* it leads into the next block */
#define TRIALS_MAX 512

/* What the pass has just done for the file. */
enum step { OPENED, WRITTEN_BACK, SIZED, TAKEN, MAPPED, ANSWERED, READ, STEPS };

struct change {
	enum { APPEND, OVERWRITE, RESIZE, PUNCH, SYNC } kind;
	int64_t bytes; /* from the file's end */
	int flags;
};

static const struct {
	const char *name;
	struct change changes[2];
} pairs[] = {
	{ "append-sync", { { APPEND, 100, 0 }, { SYNC, 0, 0 } } },
	{ "synced-appends", { { APPEND, 100, O_DSYNC }, { APPEND, SEVERAL, O_DSYNC } } },
	{ "direct-appends", { { APPEND, SEVERAL, O_DIRECT }, { APPEND, SEVERAL, O_DIRECT } } },
	{ "direct-cut", { { APPEND, SEVERAL, O_DIRECT }, { RESIZE, -SEVERAL + SECTOR, 0 } } },
	{ "cut-extend", { { RESIZE, -100, 0 }, { RESIZE, 100, 0 } } },
	{ "cut-refill", { { RESIZE, -PAGE_BYTES, 0 }, { APPEND, PAGE_BYTES, O_DIRECT } } },
	{ "extend-fill", { { RESIZE, SEVERAL, 0 }, { OVERWRITE, SEVERAL, O_DSYNC } } },
	{ "punch-append", { { PUNCH, PAGE_BYTES + 4 * SECTOR, 0 }, { APPEND, SEVERAL, O_DSYNC } } },
};

static struct trial {
	char name[32];
	ino_t inode;
	const struct change *changes;
	enum step steps[2];
} trials[TRIALS_MAX];
static size_t count;
static int dir = -1;

/* Shared with the product's processes, whose seccomp filters leave them only poll(2) to wait. */
static struct {
	atomic_bool armed;
	_Atomic(const struct trial *) examined;
	atomic_int waits_at; /* a step, or STEPS */
	atomic_size_t made;  /* changes */
} * shared;

/* --- the changes --- */

static void bytes_write(int fd, off_t at, int64_t length)
{
	static _Alignas(PAGE_BYTES) unsigned char bytes[3 * PAGE_BYTES];

	memset(bytes, 1 + (int)draw(255), sizeof bytes);
	MUST(pwrite(fd, bytes, (size_t)length, at) == length);
}

static void change_make(const char *name, struct change c)
{
	auto_fd fd = openat(dir, name, O_WRONLY | c.flags);
	const off_t end = lseek(fd, 0, SEEK_END);

	if (c.kind == APPEND || c.kind == OVERWRITE)
		bytes_write(fd, c.kind == APPEND ? end : end - c.bytes, c.bytes);
	else if (c.kind == RESIZE)
		MUST(ftruncate(fd, end + c.bytes) == 0);
	else if (c.kind == PUNCH)
		MUST(!fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, end - c.bytes,
		                c.bytes));
	else
		MUST(fdatasync(fd) == 0);
}

static void changes_make(const struct trial *t, enum step step)
{
	for (size_t i = 0; i < COUNT(t->steps); i++)
		if (t->steps[i] == step) {
			change_make(t->name, t->changes[i]);
			shared->made++;
		}
}

static _Noreturn void writer_main(void)
{
	for (;; usleep(200))
		if (shared->waits_at != STEPS) {
			changes_make(shared->examined, shared->waits_at);
			shared->waits_at = STEPS;
		}
}

/* --- in place of the product's functions --- */

static void step_reach(enum step step)
{
	const struct trial *t = shared ? shared->examined : NULL;

	if (!t || (t->steps[0] != step && t->steps[1] != step))
		return;
	for (shared->waits_at = step; shared->waits_at != STEPS;)
		poll(NULL, 0, 1);
}

__typeof__(tracking_ask) __real_tracking_ask, __wrap_tracking_ask;
__typeof__(copy_write_back) __real_copy_write_back, __wrap_copy_write_back;
__typeof__(fd_send) __real_fd_send, __wrap_fd_send;
__typeof__(extents_read) __real_extents_read, __wrap_extents_read;

bool __wrap_tracking_ask(struct copy_tracking *t, int fd, uint64_t version, bool final,
                         struct file_changes *out)
{
	struct stat st;
	bool answered;

	if (!shared || !shared->armed || fstat(fd, &st))
		return __real_tracking_ask(t, fd, version, final, out);
	for (size_t i = 0; i < count; i++)
		if (trials[i].inode == st.st_ino)
			shared->examined = &trials[i];
	step_reach(OPENED);
	answered = __real_tracking_ask(t, fd, version, final, out);
	step_reach(ANSWERED);
	shared->examined = NULL;
	return answered;
}

bool __wrap_copy_write_back(int fd)
{
	const bool done = __real_copy_write_back(fd);

	step_reach(WRITTEN_BACK);
	return done;
}

int __wrap_fd_send(int socket, const void *p, size_t n, const int *fds, size_t nfds, struct err *e)
{
	const struct tracker_request take = { TRACKER_TAKE, 0 };

	if (!nfds && n == sizeof take && memcmp(p, &take, n) == 0)
		step_reach(SIZED);
	return __real_fd_send(socket, p, n, fds, nfds, e);
}

int __wrap_extents_read(int fd, int64_t size, size_t max, struct extents *out, struct err *e)
{
	int rc;

	step_reach(TAKEN);
	rc = __real_extents_read(fd, size, max, out, e);
	step_reach(MAPPED);
	return rc;
}

/* --- the trials --- */

static void trial_add(size_t pair, enum step first, enum step second)
{
	struct trial *t = &trials[count++];
	auto_fd fd = -1;
	struct stat st;

	MUST(count <= TRIALS_MAX);
	*t = (struct trial){ .changes = pairs[pair].changes, .steps = { first, second } };
	snprintf(t->name, sizeof t->name, "%.20s-%c-%c", pairs[pair].name, '0' + first,
	         '0' + second);
	fd = openat(dir, t->name, O_WRONLY | O_CREAT | O_TRUNC, 0600);
	MUST(fstat(fd, &st) == 0);
	t->inode = st.st_ino;
	bytes_write(fd, START, FIRST_SIZE - START);
}

/* The tracker is new, because it may not have noticed an earlier fault yet. */
int orders_begin(void)
{
	shared = shared
	                 ?: mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE,
	                         MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	mkdirat(disk, ORDERS_TREE, 0700);
	dir = dir < 0 ? openat(disk, ORDERS_TREE, O_RDONLY) : dir;
	count = 0;
	for (size_t pair = 0; pair < COUNT(pairs); pair++)
		for (enum step first = 0; first < STEPS; first++)
			for (enum step second = first; second < (emulated ? first + 1 : STEPS);
			     second++)
				trial_add(pair, first, second);
	syncfs(disk);
	tracker_end(false);
	return dir;
}

/* A new ctime makes the pass ask about each file. */
void orders_force(void (*pass)(void *ctx), void *ctx)
{
	pid_t writer;

	for (size_t i = 0; i < count; i++)
		MUST(utimensat(dir, trials[i].name, NULL, 0) == 0);
	shared->made = 0;
	shared->waits_at = STEPS;
	writer = spawn();
	if (!writer)
		writer_main();
	shared->armed = true;
	pass(ctx);
	shared->armed = false;
	kill(writer, SIGKILL);
	waitpid(writer, NULL, 0);
	for (size_t i = 0; i < count; i++)
		changes_make(&trials[i], READ);
	MUST(shared->made == 2 * count);
}
