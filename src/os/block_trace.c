/* One perf event for each processor, see perf_event_open(2). */
#include "os/block_trace.h"

#include "base/arena.h"
#include "base/clock.h"
#include "base/fd.h"
#include "os/mount.h"
#include "os/path.h"

#include <errno.h>
#include <limits.h>
#include <linux/perf_event.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>

#define CPUS_MAX     1024
#define SHARERS_MAX  8 /* processors among which the room for events is divided */
#define RECORD_MAX   256
#define RAW_AT       (sizeof(struct perf_event_header) + sizeof(uint32_t))
#define PAGE_SECTORS (PAGE_BYTES / 512)
#define SURPLUS_MS   5000

struct ring {
	int fd;
	struct perf_event_mmap_page *head;
	uint64_t lost;
};

struct block_trace {
	struct block_device device;
	struct ring rings[CPUS_MAX];
	size_t count;
	int epoll;
	size_t sector_at, length_at; /* in a record */
	int64_t expected;            /* the device's count, once all reported requests have ended */
	int64_t surplus, surplus_since_ms;
};

/* --- subscribing --- */

static unsigned long number_after(const char *text, const char *label)
{
	const char *at = text ? strstr(text, label) : NULL;

	return at ? strtoul(at + strlen(label), NULL, 10) : 0;
}

/* Returns 0 unless the event has such a field. */
static size_t field_at(const char *format, const char *name, size_t size)
{
	const char *line = strstr(format, name);
	size_t at = RAW_AT + number_after(line, "offset:");

	return number_after(line, "size:") == size && at + size <= RECORD_MAX ? at : 0;
}

static int format_read(struct block_trace *t, struct perf_event_attr *attr, struct err *e)
{
	auto_fd tracefs = mount_new("tracefs", NULL, 0, MOUNT_RO, e);
	auto_arena a = ARENA_INIT;
	struct str format;

	if (tracefs < 0 ||
	    path_read(&a, tracefs, "events/block/block_bio_queue/format", 1 << 16, &format, e))
		return -1;
	attr->config = number_after(format.p, "ID:");
	t->sector_at = field_at(format.p, " sector;", sizeof(int64_t));
	t->length_at = field_at(format.p, " nr_sector;", sizeof(uint32_t));
	if (!attr->config || !t->sector_at || !t->length_at)
		return err_set(e, ENOTSUP, "the tracepoint block_bio_queue has an unknown format");
	return 0;
}

/* A request to a partition has the number and the sectors of the whole disk. One that writes zeros
 * is "N", not "W". Discards concern only free space, and are not in the device's count. The events
 * must cover all that is in that count. */
static const char *filter_of(struct arena *a, const struct block_device *d)
{
	return arena_printf(a,
	                    "dev == %u && sector >= %lld && sector < %lld && nr_sector > 0 && "
	                    "!(rwbs ~ \"R*\") && !(rwbs ~ \"D*\")",
	                    major(d->disk) << 20 | minor(d->disk),
	                    d->multipath ? 0 : (long long)d->first,
	                    d->multipath ? LLONG_MAX : (long long)d->first + d->sectors)
	        .p;
}

/* The kernel says which processors there are: this process may not run on all of them. */
static int events_open(struct block_trace *t, struct perf_event_attr *attr, struct err *e)
{
	for (int cpu = 0; cpu < CPUS_MAX; cpu++) {
		int fd = (int)syscall(SYS_perf_event_open, attr, -1, cpu, -1, PERF_FLAG_FD_CLOEXEC);

		if (fd >= 0)
			t->rings[t->count++].fd = fd;
		else if (errno == EINVAL && t->count)
			return 0;
		else if (errno != ENODEV) /* it is offline */
			break;
	}
	return err_sys(e, "subscribe to the tracepoint block_bio_queue");
}

/* An event goes to the ring of the processor that submits it, and a single thread writes a file
 * back. So a ring must hold a burst however many others there are. */
size_t block_trace_ring_bytes(size_t total, size_t processors)
{
	size_t bytes = (size_t)getpagesize();

	while (2 * bytes * MIN(processors, SHARERS_MAX) <= total)
		bytes *= 2;
	return bytes;
}

/* By default, a ring wakes its reader when it is half full. */
static int rings_start(struct block_trace *t, size_t total, struct err *e)
{
	const size_t page = (size_t)getpagesize(), bytes = block_trace_ring_bytes(total, t->count);
	struct epoll_event readable = { .events = EPOLLIN };
	auto_arena a = ARENA_INIT;

	t->epoll = epoll_create1(EPOLL_CLOEXEC);
	for (struct ring *r = t->rings; r < t->rings + t->count; r++) {
		r->head = mmap(NULL, page + bytes, PROT_READ | PROT_WRITE, MAP_SHARED, r->fd, 0);
		if (r->head == MAP_FAILED || epoll_ctl(t->epoll, EPOLL_CTL_ADD, r->fd, &readable) ||
		    ioctl(r->fd, PERF_EVENT_IOC_SET_FILTER, filter_of(&a, &t->device)) ||
		    ioctl(r->fd, PERF_EVENT_IOC_ENABLE, 0))
			return err_sys(e, "start the tracepoint block_bio_queue");
	}
	return 0;
}

/* The first collection is a loss, which sets `expected`. */
struct block_trace *block_trace_open(const struct block_device *d, size_t bytes, struct err *e)
{
	struct perf_event_attr attr = { .type = PERF_TYPE_TRACEPOINT,
		                        .size = sizeof attr,
		                        .disabled = 1,
		                        .sample_period = 1,
		                        .sample_type = PERF_SAMPLE_RAW,
		                        .read_format = PERF_FORMAT_LOST };
	struct block_trace *t = or_die(calloc(1, sizeof *t));
	auto_page_set ignored = { 0 };

	t->device = *d;
	if (format_read(t, &attr, e) || events_open(t, &attr, e) || rings_start(t, bytes, e)) {
		free(t);
		return NULL;
	}
	block_trace_collect(t, &ignored);
	return t;
}

int block_trace_fd(const struct block_trace *t)
{
	return t->epoll;
}

/* --- collecting --- */

static void ring_copy(const struct ring *r, uint64_t at, void *to, size_t n)
{
	const char *data = (const char *)r->head + r->head->data_offset;
	const size_t start = at & (r->head->data_size - 1);
	const size_t first = MIN(n, r->head->data_size - start);

	memcpy(mempcpy(to, data + start, first), data, n - first);
}

/* Returns whether it has lost nothing. PERF_RECORD_LOST would come only with a later event. */
static bool ring_drain(struct block_trace *t, struct ring *r, struct page_set *written)
{
	const uint64_t end = __atomic_load_n(&r->head->data_head, __ATOMIC_ACQUIRE);
	const uint64_t lost_before = r->lost;
	struct perf_event_header record;
	uint64_t counts[2];
	uint32_t length;
	int64_t sector;

	for (uint64_t at = r->head->data_tail; at < end; at += record.size) {
		ring_copy(r, at, &record, sizeof record);
		if (record.type != PERF_RECORD_SAMPLE)
			continue;
		ring_copy(r, at + t->sector_at, &sector, sizeof sector);
		ring_copy(r, at + t->length_at, &length, sizeof length);
		sector -= t->device.first;
		if (sector + length > 0 && sector < t->device.sectors)
			page_set_add(written, MAX(sector, 0) / PAGE_SECTORS,
			             howmany(sector + length, PAGE_SECTORS));
		t->expected += length;
	}
	__atomic_store_n(&r->head->data_tail, end, __ATOMIC_RELEASE);
	if (read(r->fd, counts, sizeof counts) != sizeof counts)
		return false;
	r->lost = counts[1];
	return r->lost == lost_before;
}

/* A request that was refused is reported but never counted, and would hide a loss of its size for
 * ever. So a surplus is written off if the device has it whenever it is idle. If that was wrong,
 * the result is a false loss. */
static void surplus_write_off(struct block_trace *t, const struct block_count *count)
{
	const int64_t surplus = t->expected - count->written, now_ms = clock_mono_ms();

	if (!t->surplus || surplus < t->surplus) {
		t->surplus = surplus;
		t->surplus_since_ms = now_ms;
	} else if (!count->in_flight && now_ms - t->surplus_since_ms >= SURPLUS_MS) {
		t->expected -= t->surplus;
		t->surplus = 0;
	}
}

/* The count comes first, so that all requests in it are in the rings. */
enum block_verdict block_trace_collect(struct block_trace *t, struct page_set *written)
{
	struct block_count count = { 0 };
	bool agrees = block_device_count(&t->device, &count), whole = true;

	for (size_t i = 0; i < t->count; i++)
		whole &= ring_drain(t, &t->rings[i], written);
	agrees &= count.written <= t->expected;
	t->expected = MAX(t->expected, count.written);
	surplus_write_off(t, &count);
	if (!whole || !agrees)
		return whole ? BLOCKS_LOST : BLOCKS_DROPPED;
	return count.in_flight || count.written < t->expected ? BLOCKS_PENDING : BLOCKS_PROVEN;
}
