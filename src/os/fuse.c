#include "os/fuse.h"
#include "base/clock.h"
#include "os/fd.h"
#include "os/mount.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>

#define REQUEST_MAX 8192                              /* FUSE_MIN_READ_BUFFER: nobody writes, so requests are small */
#define NODE_FIRST  (FUSE_ROOT_ID + 1)                /* of file 0 */
#define FOREVER     (1ull << 31)                      /* seconds that names and attributes stay valid */
#define SECOND_NS   1000000000
#define VALID_NS    10000000                          /* of a text, for an open */
#define GRACE_NS    90000000                          /* and so much longer for a read */
#define COST_FACTOR 10                                /* both are longer by so many times the CPU time of rendering it */

int fuse_open(struct fuse *f, struct err *e)
{
	char fd[16];
	struct mount_option o[] = { { "fd", fd }, { "rootmode", "40555" }, { "user_id", "0" }, { "group_id", "0" },
		{ "default_permissions", NULL }, { "allow_other", NULL } };
	int mount;

	f->made = (uint64_t)clock_wall_ns() / 1000000000;
	f->fd = open("/dev/fuse", O_RDWR | O_CLOEXEC | O_NONBLOCK);
	if (f->fd < 0)
		return err_sys(e, "open /dev/fuse");
	snprintf(fd, sizeof fd, "%d", f->fd);
	mount = mount_new("fuse", o, sizeof o / sizeof *o, MOUNT_RO | MOUNT_NOSUID | MOUNT_NODEV | MOUNT_NOEXEC, e);
	if (mount < 0)
		fuse_close(f);
	return mount;
}

void fuse_close(struct fuse *f)
{
	for (size_t i = 0; i < FUSE_FILES_MAX; i++)
		buf_release(&f->snapshots[i].text);
	fd_close(&f->fd);
}

static void answer(struct fuse *f, uint64_t unique, int error, const void *p, size_t n)
{
	struct fuse_out_header h = { .len = (uint32_t)(sizeof h + n), .error = -error, .unique = unique };
	struct iovec v[] = { { &h, sizeof h }, { (void *)p, n } };

	/* ENOENT: the reader was killed meanwhile. */
	if (writev(f->fd, v, 2) < 0)
		return;
}

static bool is_file(const struct fuse *f, uint64_t node)
{
	return node >= NODE_FIRST && node < NODE_FIRST + f->n;
}

static struct fuse_attr attr_of(const struct fuse *f, uint64_t node)
{
	const struct fuse_snapshot *s = is_file(f, node) ? &f->snapshots[node - NODE_FIRST] : NULL;

	return (struct fuse_attr){ .ino = node, .mode = s ? S_IFREG | 0444 : S_IFDIR | 0555, .nlink = 1, .uid = f->owner,
		.gid = f->owner, .size = s ? s->text.n : 0, .blksize = 4096, .atime = f->made, .mtime = f->made,
		.mtimensec = s ? s->version : 0, .ctime = f->made };
}

/* The attributes are not valid, so that the text is rendered at the first open and not at each container start. */
static void lookup(struct fuse *f, const struct fuse_in_header *h, const char *name, size_t room)
{
	struct fuse_entry_out out = { .entry_valid = FOREVER };

	for (size_t i = 0; h->nodeid == FUSE_ROOT_ID && i < f->n; i++)
		if (strnlen(name, room) < room && strcmp(name, f->names[i]) == 0) {
			out.nodeid = NODE_FIRST + i;
			out.attr = attr_of(f, out.nodeid);
			answer(f, h->unique, 0, &out, sizeof out);
			return;
		}
	answer(f, h->unique, ENOENT, NULL, 0);
}

static void renew(struct fuse *f, size_t file)
{
	struct fuse_snapshot *s = &f->snapshots[file];
	struct buf text = BUF_INIT(FUSE_TEXT_MAX);
	int64_t worked_ms = clock_cpu_ms();

	f->render(f->ctx, file, &text);
	if (!str_eq(buf_as_str(&text), buf_as_str(&s->text)))
		s->version = (s->version + 1) % SECOND_NS;
	buf_release(&s->text);
	s->text = text;
	s->expires_ns = clock_mono_ns() + VALID_NS + (clock_cpu_ms() - worked_ms) * COST_FACTOR * 1000000;
}

/* Once the attributes have expired, the kernel asks before an open (default_permissions) and, with FUSE_GETATTR_FH, before a read.
 * It drops its cached pages when mtime has changed (FUSE_AUTO_INVAL_DATA). */
static void get_attr(struct fuse *f, const struct fuse_in_header *h, const struct fuse_getattr_in *in)
{
	struct fuse_attr_out out = { .attr_valid = FOREVER };

	if (is_file(f, h->nodeid)) {
		size_t file = (size_t)(h->nodeid - NODE_FIRST);
		int64_t now = clock_mono_ns();

		if (now >= f->snapshots[file].expires_ns + (in->getattr_flags & FUSE_GETATTR_FH ? GRACE_NS : 0))
			renew(f, file);
		out.attr_valid = 0;
		out.attr_valid_nsec = now < f->snapshots[file].expires_ns ? VALID_NS : 0;
	}
	out.attr = attr_of(f, h->nodeid);
	answer(f, h->unique, 0, &out, sizeof out);
}

static void read_file(struct fuse *f, const struct fuse_in_header *h, const struct fuse_read_in *in)
{
	const struct buf *text;
	size_t n;

	if (!is_file(f, h->nodeid)) {
		answer(f, h->unique, EISDIR, NULL, 0);
		return;
	}
	text = &f->snapshots[h->nodeid - NODE_FIRST].text;
	n = in->offset >= text->n ? 0 : text->n - (size_t)in->offset;
	answer(f, h->unique, 0, n ? text->p + in->offset : NULL, n > in->size ? in->size : n);
}

static void init(struct fuse *f, const struct fuse_in_header *h, const struct fuse_init_in *in)
{
	struct fuse_init_out out = { .major = FUSE_KERNEL_VERSION, .minor = 31, .max_readahead = in->max_readahead, .max_write = 4096,
		.flags = FUSE_AUTO_INVAL_DATA, .time_gran = 1, .max_background = 12, .congestion_threshold = 9 };

	answer(f, h->unique, 0, &out, sizeof out);
}

static void handle(struct fuse *f, const struct fuse_in_header *h, const void *body, size_t n)
{
	struct fuse_statfs_out statfs = { .st = { .bsize = 4096, .namelen = 255, .frsize = 4096 } };

	switch (h->opcode) {
	case FUSE_INIT:
		if (n >= sizeof(struct fuse_init_in))
			init(f, h, body);
		return;
	case FUSE_LOOKUP:
		lookup(f, h, body, n);
		return;
	case FUSE_GETATTR:
		get_attr(f, h, body);
		return;
	case FUSE_READ:
		read_file(f, h, body);
		return;
	case FUSE_STATFS:
		answer(f, h->unique, 0, &statfs, sizeof statfs);
		return;
	case FUSE_FORGET:
	case FUSE_BATCH_FORGET:
	case FUSE_INTERRUPT:
		return;                               /* no answer is expected */
	default:                                      /* FUSE_OPEN too: the kernel then stops sending it, and FUSE_RELEASE */
		answer(f, h->unique, ENOSYS, NULL, 0);
	}
}

int fuse_serve(struct fuse *f)
{
	_Alignas(8) char request[REQUEST_MAX];
	ssize_t n = f->fd < 0 ? 0 : read(f->fd, request, sizeof request);
	const struct fuse_in_header *h = (const struct fuse_in_header *)request;

	/* ENOENT: the request was taken back before it was read. */
	if (n < 0)
		return errno == EAGAIN || errno == EINTR || errno == ENOENT ? 0 : -1;
	if ((size_t)n < sizeof *h)
		return 0;
	handle(f, h, request + sizeof *h, (size_t)n - sizeof *h);
	return 1;
}
