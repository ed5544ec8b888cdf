/* The tracker's self-test, for kernels and mount options that nobody has tried. */
#include "volume/track/tracker.h"

#include "base/clock.h"
#include "base/fd.h"
#include "os/extents.h"
#include "volume/copy/stamp.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>

#define SETTLE_MS 200

static _Alignas(PAGE_BYTES) char page[PAGE_BYTES];

static bool write_buffered(int fd)
{
	return pwrite(fd, page, sizeof page, 0) == sizeof page;
}

static bool write_mapped(int fd)
{
	char *map = mmap(NULL, sizeof page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);

	if (map == MAP_FAILED)
		return false;
	map[0]++;
	return munmap(map, sizeof page) == 0;
}

static bool write_direct(int fd)
{
	return fcntl(fd, F_SETFL, O_DIRECT) == 0 && write_buffered(fd);
}

static int try_write(struct block_trace *trace, const struct block_device *device, int fd,
                     bool (*change)(int), struct err *e)
{
	auto_page_set earlier = { 0 }, written = { 0 }, changed = { 0 };
	struct block_count before, after;
	auto_extents map = { 0 };

	block_trace_collect(trace, &earlier);
	if (!block_device_count(device, &before))
		return err_set(e, ENOTSUP, "the disk's statistics cannot be read");
	if (!change(fd) || !copy_write_back(fd))
		return err_sys(e, "write to a temporary file");
	block_trace_collect(trace, &written);
	if (extents_read(fd, sizeof page, 1, &map, e))
		return -1;
	extents_translate(&map, &written, &changed);
	if (!changed.count)
		return err_set(e, ENOTSUP, "a write was not reported");
	if (!block_device_count(device, &after) || after.written == before.written)
		return err_set(e, ENODATA,
		               "the disk did not count a write; is its queue/iostats off?");
	return 0;
}

int tracker_probe(struct block_trace *trace, const struct block_device *device, int dir,
                  struct err *e)
{
	auto_fd fd = openat(dir, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	auto_page_set ignored = { 0 };

	if (fd < 0 || !write_buffered(fd) || fsync(fd))
		return err_sys(e, "create a temporary file");
	if (try_write(trace, device, fd, write_buffered, e) ||
	    try_write(trace, device, fd, write_mapped, e) ||
	    try_write(trace, device, fd, write_direct, e))
		return -1;
	/* Requests from before the trace began look like losses when they end. */
	for (int i = 0; i < SETTLE_MS && block_trace_collect(trace, &ignored) != BLOCKS_PROVEN; i++)
		clock_sleep_ms(1);
	return 0;
}
