/* Checks what os/writers.h expects of the running kernel, on the file system of the directory
 * argv[1], which has the empty directory `tree`. Writes to its disk must be throttled to about
 * 1 MB/s. Prints what is wrong, and exits with 1. */
#include "volume/copy/barrier.h"

#include "os/writers.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define BYTES   (3 << 20)
#define SMALL   (64 << 10)
#define EXTENTS 16

#define EXPECT(condition) expect(condition, #condition)

struct looks {
	struct timespec times[2];
	int64_t size, blocks;
	char map[sizeof(struct fiemap) + EXTENTS * sizeof(struct fiemap_extent)];
	char bytes[SMALL];
};

static _Alignas(4096) char buffer[BYTES];
static const char *subject = "setting up";
static int helper;

static void expect(bool holds, const char *text)
{
	if (holds)
		return;
	printf("%s: not so: %s (%s)\n", subject, text, strerror(errno));
	exit(1);
}

static int create(const char *name, int flags)
{
	int fd = open(name, O_RDWR | O_CREAT | O_EXCL | flags, 0600);

	subject = name;
	EXPECT(fd >= 0);
	return fd;
}

static void look(int fd, struct looks *out)
{
	struct fiemap *map = calloc(1, sizeof out->map);
	struct stat st;

	memset(out, 0, sizeof *out);
	*map = (struct fiemap){ .fm_length = FIEMAP_MAX_OFFSET, .fm_extent_count = EXTENTS };
	EXPECT(ioctl(fd, (int)FS_IOC_FIEMAP, map) == 0 && fstat(fd, &st) == 0);
	EXPECT(pread(fd, out->bytes, SMALL, 0) > 0);
	memcpy(out->map, map, sizeof out->map);
	out->times[0] = st.st_mtim;
	out->times[1] = st.st_ctim;
	out->size = st.st_size;
	out->blocks = st.st_blocks;
	free(map);
}

/* The file `subject` is open for writing as `writer`. */
static void check_no_effect(int writer)
{
	int reader = open(subject, O_RDONLY), watcher = inotify_init1(IN_NONBLOCK);
	static struct looks before, after;

	EXPECT(fsync(writer) == 0);
	EXPECT(inotify_add_watch(watcher, ".", IN_CLOSE_WRITE | IN_MODIFY | IN_ATTRIB) >= 0);
	look(reader, &before);
	usleep(50000); /* so that a new time would differ */
	EXPECT(!writers_none(reader));
	EXPECT(copy_barrier_wait(helper, reader));
	EXPECT(posix_fadvise(reader, 0, 0, POSIX_FADV_DONTNEED) == 0);
	look(reader, &after);
	EXPECT(memcmp(&before, &after, sizeof before) == 0);
	EXPECT(read(watcher, buffer, SMALL) < 0 && errno == EAGAIN);
	close(writer);
	EXPECT(writers_none(reader));
}

static void check_files_at_rest(void)
{
	int fd;

	memset(buffer, 'a', SMALL);
	EXPECT(write(fd = create("written", 0), buffer, SMALL) == SMALL);
	check_no_effect(fd);
	EXPECT(write(fd = create("tiny", 0), buffer, 1) == 1);
	check_no_effect(fd);
	EXPECT(pwrite(fd = create("sparse", 0), buffer, SMALL / 2, SMALL / 2) == SMALL / 2);
	check_no_effect(fd);
	EXPECT(ftruncate(fd = create("hole", 0), SMALL) == 0);
	check_no_effect(fd);
	EXPECT(fallocate(fd = create("preallocated", 0), 0, 0, SMALL) == 0);
	check_no_effect(fd);
}

static void check_mapping(void)
{
	int fd = create("mapped", 0), reader = open(subject, O_RDONLY);
	char *map = mmap(NULL, SMALL, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	EXPECT(map != MAP_FAILED && close(fd) == 0 && !writers_none(reader));
	EXPECT(munmap(map, SMALL) == 0 && writers_none(reader));
}

static bool has_only(int fd, char byte)
{
	static char got[BYTES];

	EXPECT(pread(fd, got, BYTES, 0) == BYTES);
	return got[0] == byte && memcmp(got, got + 1, BYTES - 1) == 0;
}

/* Only the write holds the file. A plain read does not wait for it, or there would be no test. */
static void check_unfinished_write(void)
{
	int fd = create("overwritten", O_DIRECT), reader = open(subject, O_RDONLY);
	struct iocb request = { .aio_lio_opcode = IOCB_CMD_PWRITE,
		                .aio_fildes = (uint32_t)fd,
		                .aio_buf = (uintptr_t)buffer,
		                .aio_nbytes = BYTES };
	aio_context_t context = 0;

	memset(buffer, 'o', BYTES);
	EXPECT(write(fd, buffer, BYTES) == BYTES && fsync(fd) == 0);
	memset(buffer, 'n', BYTES);
	EXPECT(syscall(SYS_io_setup, 1, &context) == 0);
	EXPECT(syscall(SYS_io_submit, context, 1, (struct iocb *[]){ &request }) == 1);
	close(fd);
	EXPECT(!writers_none(reader));
	EXPECT(pread(reader, &(char){ 0 }, 1, BYTES - 1) == 1);
	EXPECT(!writers_none(reader));
	EXPECT(copy_barrier_wait(helper, reader));
	EXPECT(has_only(reader, 'n'));
}

int main(int argc, char **argv)
{
	struct err e;

	EXPECT(argc == 2 && chdir(argv[1]) == 0);
	helper = copy_barrier_start(open(".", O_PATH), (struct strs){ &STR("tree"), 1 }, 65534, -1,
	                            &e);
	EXPECT(helper >= 0 && chdir("tree") == 0);
	check_files_at_rest();
	check_mapping();
	check_unfinished_write();
	return 0;
}
