/* Each way to change a file has a process and a file of its name. The file "mixed" gets all ways.
 */
#include "tracking/judge.h"

#include "os/block_device.h"
#include "os/writers.h"

#include <linux/aio_abi.h>
#include <linux/falloc.h>
#include <linux/io_uring.h>
#include <setjmp.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>

#define PIECE INT64_C(8192)

static _Alignas(PAGE_BYTES) long piece[PIECE / sizeof(long)];
static sigjmp_buf on_bus_error;

static const void *fresh(void)
{
	for (size_t i = 0; i < COUNT(piece); i += 8)
		piece[i] = random();
	return piece;
}

static off_t anywhere(void)
{
	return draw(FILE_BYTES - 3 * PIECE);
}

static off_t aligned(void)
{
	return anywhere() / PAGE_BYTES * PAGE_BYTES;
}

/* --- the ways: negative with errno --- */

static long by_write(int fd)
{
	return pwrite(fd, fresh(), PIECE, aligned());
}

static long at_start(int fd)
{
	return pwrite(fd, fresh(), PIECE, 0);
}

static long to_dirty_page(int fd)
{
	return pwrite(fd, fresh(), 100, draw(PIECE));
}

static long by_append(int fd)
{
	off_t size = lseek(fd, 0, SEEK_END);

	return size > FILE_BYTES + 2 * COPY_BLOCK ? ftruncate(fd, FILE_BYTES)
	                                          : pwrite(fd, fresh(), 3000, size);
}

/* It ends within a page. */
static long by_direct_append(int fd)
{
	off_t size = roundup(lseek(fd, 0, SEEK_END), SECTOR);

	return size > FILE_BYTES + 2 * COPY_BLOCK ? ftruncate(fd, FILE_BYTES)
	                                          : pwrite(fd, fresh(), 5 * SECTOR, size);
}

/* The mapping outlives the writeback of its pages. */
static long by_mapping(int fd)
{
	static volatile char *map;

	map = map ?: mmap(NULL, FILE_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (!sigsetjmp(on_bus_error, 1))
		map[anywhere()]++;
	return 0;
}

static aio_context_t context;

static void aio_begin(int fd)
{
	struct iocb request = { .aio_fildes = (uint32_t)fd,
		                .aio_lio_opcode = IOCB_CMD_PWRITE,
		                .aio_buf = (uintptr_t)piece,
		                .aio_nbytes = PIECE,
		                .aio_offset = aligned() };

	MUST(context || syscall(SYS_io_setup, 8, &context) == 0);
	MUST(syscall(SYS_io_submit, context, 1, &(struct iocb *){ &request }) == 1);
}

static long aio_end(void)
{
	struct io_event event;

	while (syscall(SYS_io_getevents, context, 1, 1, &event, NULL) != 1)
		;
	errno = (int)-event.res;
	return event.res;
}

static long by_aio(int fd)
{
	fresh();
	aio_begin(fd);
	return aio_end();
}

static long by_uring(int fd)
{
	static struct io_uring_params p;
	static struct io_uring_sqe *entry;
	static volatile unsigned *words;
	static int ring;

	if (!ring) {
		MUST((ring = (int)syscall(SYS_io_uring_setup, 1, &p)) > 0);
		words = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, ring,
		             IORING_OFF_SQ_RING);
		entry = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, ring, IORING_OFF_SQES);
	}
	*entry = (struct io_uring_sqe){ .opcode = IORING_OP_WRITE,
		                        .fd = fd,
		                        .addr = (uintptr_t)fresh(),
		                        .len = PIECE,
		                        .off = (uint64_t)anywhere() };
	words[p.sq_off.tail / 4]++;
	while (words[p.cq_off.head / 4] == words[p.cq_off.tail / 4])
		syscall(SYS_io_uring_enter, ring,
		        words[p.sq_off.tail / 4] - words[p.sq_off.head / 4], 1,
		        IORING_ENTER_GETEVENTS, NULL, 0);
	words[p.cq_off.head / 4]++;
	return 0;
}

static long by_sendfile(int fd)
{
	auto_fd memory = memfd_create("", 0);

	MUST(at_start(memory) == PIECE && lseek(fd, anywhere(), SEEK_SET) >= 0);
	return sendfile(fd, memory, NULL, PIECE);
}

/* On XFS it shares the blocks, and writes none. */
static long by_copy(int fd)
{
	return at_start(fd) < 0 ? -1
	                        : copy_file_range(fd, &(off_t){ 0 }, fd,
	                                          &(off_t){ aligned() + PIECE }, PIECE, 0);
}

static long by_truncation(int fd)
{
	off_t size = FILE_BYTES + (draw(4) ? draw(2 * COPY_BLOCK) : draw(3) * COPY_BLOCK);

	return draw(2) ? ftruncate(fd, size) : pwrite(fd, fresh(), PIECE, size);
}

static long by_punching(int fd)
{
	return draw(2) ? by_write(fd)
	               : fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, anywhere(),
	                           draw(20) ? PIECE : 2 * COPY_BLOCK);
}

static long by_zeroing(int fd)
{
	return draw(2) ? by_write(fd) : fallocate(fd, FALLOC_FL_ZERO_RANGE, anywhere(), PIECE);
}

static long by_collapse(int fd)
{
	if (pwrite(fd, fresh(), PIECE, FILE_BYTES) < 0)
		return -1;
	return fallocate(fd, FALLOC_FL_COLLAPSE_RANGE, FILE_BYTES - 9 * PIECE, PIECE);
}

static struct way {
	const char *name;
	long (*change)(int fd);
	int flags;
	pid_t pid;
	bool frozen;
} ways[] = {
	{ "mixed", .change = NULL },
	{ "write", .change = by_write },
	{ QUIET_FILE, .change = to_dirty_page },
	{ "append", .change = by_append },
	{ "append-synced", by_append, .flags = O_DSYNC },
	{ "append-direct", by_direct_append, .flags = O_DIRECT },
	{ "mmap", .change = by_mapping },
	{ "direct", by_write, .flags = O_DIRECT },
	{ "direct0", at_start, .flags = O_DIRECT },
	{ "aio", by_aio, .flags = O_DIRECT },
	{ "uring", .change = by_uring },
	{ "sendfile", .change = by_sendfile },
	{ "copy", .change = by_copy },
	{ "truncate", .change = by_truncation },
	{ "punch", .change = by_punching },
	{ "zero", .change = by_zeroing },
	{ "collapse", .change = by_collapse },
	{ "outsider", .change = by_write }, /* it is not in the others' cgroup */
};

/* --- the processes --- */

static char groups[2][64]; /* the second is throttled */
static pid_t judge_pid, throttled_pid;
static struct write_barrier barrier;

static void group_set(const char *group, const char *name, const char *value)
{
	auto_fd dir = open(group, O_PATH);

	MUST(path_put(dir, name, value, &why) == 0);
}

static void groups_make(void)
{
	const bool v1 = access("/sys/fs/cgroup/blkio", F_OK) == 0;
	struct block_device device;
	char limit[64];

	if (!v1)
		group_set("/sys/fs/cgroup", "cgroup.subtree_control", "+io");
	for (int i = 0; i < 2; i++) {
		snprintf(groups[i], sizeof groups[i], "/sys/fs/cgroup/%sjudge-%llx-%d",
		         v1 ? "blkio/" : "", (unsigned long long)barrier.device, i);
		MUST(mkdir(groups[i], 0700) == 0 || errno == EEXIST);
	}
	MUST(block_device_open(&device, barrier.device, &why) == 0);
	snprintf(limit, sizeof limit, "%u:%u %s40000", major(device.disk), minor(device.disk),
	         v1 ? "" : "wbps=");
	group_set(groups[1], v1 ? "blkio.throttle.write_bps_device" : "io.max", limit);
}

static void throttled_await(void)
{
	if (throttled_pid)
		waitpid(throttled_pid, NULL, 0);
	throttled_pid = 0;
}

static void writers_end(void)
{
	if (getpid() != judge_pid)
		return;
	for (struct way *w = ways; w < ways + COUNT(ways) && w->pid; w++)
		if (kill(w->pid, SIGKILL) == 0)
			waitpid(w->pid, NULL, 0);
	throttled_await();
	rmdir(groups[0]);
	rmdir(groups[1]);
}

static void leave_mapping(int signal)
{
	siglongjmp(on_bus_error, signal);
}

static _Noreturn void writer_main(const struct way *own, int pause_us)
{
	signal(SIGBUS, leave_mapping); /* the disk is full */
	if (strcmp(own->name, "outsider") != 0)
		group_set(groups[0], "cgroup.procs", "0");
	for (;; usleep((unsigned)draw(2 * (int64_t)pause_us))) {
		const struct way *w = own->change ? own : &ways[1 + draw(COUNT(ways) - 1)];
		auto_fd fd = openat(tree, own->name, O_RDWR | w->flags);

		if (w->change(fd) < 0 && errno != ENOSPC)
			err(2, "%s of %s", w->name, own->name);
	}
}

void writers_start(int pause_us)
{
	judge_pid = getpid();
	atexit(writers_end);
	MUST(write_barrier_init(&barrier, tree, &why) == 0);
	groups_make();
	for (struct way *w = ways; w < ways + COUNT(ways); w++) {
		int fd = openat(tree, w->name, O_WRONLY | O_CREAT, 0600);

		for (int64_t at = 0; at < FILE_BYTES; at += PIECE)
			MUST(write(fd, fresh(), PIECE) == PIECE);
		close(fd);
		w->pid = spawn();
		if (!w->pid)
			writer_main(w, pause_us);
	}
}

/* Like the freezer of cgroups, it does not wait for asynchronous writes. */
void writers_freeze(void)
{
	int status;

	for (struct way *w = ways; w < ways + COUNT(ways); w++)
		kill(w->pid, SIGSTOP);
	for (struct way *w = ways; w < ways + COUNT(ways); w++) {
		MUST(w->frozen || (waitpid(w->pid, &status, WUNTRACED) > 0 && WIFSTOPPED(status)));
		w->frozen = true;
	}
}

void writers_thaw(bool all)
{
	for (struct way *w = ways; w < ways + COUNT(ways); w++) {
		w->frozen &= !all && draw(2);
		if (!w->frozen)
			kill(w->pid, SIGCONT);
	}
}

void writers_await(void)
{
	throttled_await();
	for (struct way *w = ways; w < ways + COUNT(ways); w++) {
		auto_fd fd = openat(tree, w->name, O_RDONLY);

		if (!w->change || w->change == by_aio)
			write_barrier_wait(&barrier, fd);
	}
}

void write_throttled(void)
{
	const int writes = 3;
	int begun[2], fd;

	throttled_await();
	MUST(pipe(begun) == 0);
	throttled_pid = spawn();
	if (throttled_pid) {
		close(begun[1]);
		MUST(read(begun[0], &(char){ 0 }, 1) == 1);
		close(begun[0]);
		return;
	}
	group_set(groups[1], "cgroup.procs", "0");
	fd = openat(tree, "aio", O_WRONLY | O_DIRECT);
	fresh();
	for (int i = 0; i < writes; i++)
		aio_begin(fd);
	MUST(write(begun[1], "", 1) == 1);
	fd_close_others(NULL, 0);
	for (int i = 0; i < writes; i++)
		aio_end();
	_exit(0);
}

void write_scattered(int64_t requests)
{
	auto_fd fd = openat(tree, "write", O_WRONLY);

	while (requests > 0) {
		for (off_t at = 0; at < FILE_BYTES; at += PIECE, requests--)
			MUST(pwrite(fd, fresh(), PAGE_BYTES, at) == PAGE_BYTES);
		MUST(copy_write_back(fd));
	}
}

void write_directly(const char *name, int64_t from, int times)
{
	auto_fd fd = openat(tree, name, O_WRONLY | O_DIRECT);

	while (times--)
		MUST(pwrite(fd, fresh(), PIECE, from + draw((FILE_BYTES - from) / PIECE) * PIECE) ==
		     PIECE);
}
