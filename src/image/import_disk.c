/* `docker import` of a disk image: it becomes the one file of a containerDisk's layer. */
#include "image/pull.h"

#include "base/fd.h"
#include "codec/disk_image.h"
#include "codec/tar.h"
#include "os/path.h"

#include <fcntl.h>

#define HEADER_ROOM 4096 /* a large file has a pax header too */
#define CHUNK       (256 << 10)
#define QEMU_USER   107

static int append(void *buf, const void *p, size_t n, struct err *e)
{
	(void)e;
	buf_add(buf, p, n);
	return 0;
}

static int spool(struct arena *a, int file, struct str chunk, struct source rest, int64_t *size,
                 struct err *e)
{
	char *room = arena_alloc(a, CHUNK);

	lseek(file, HEADER_ROOM, SEEK_SET);
	while (chunk.n) {
		ssize_t n;

		if (fd_write_sparse(file, chunk.p, chunk.n))
			return err_sys(e, "write the disk image");
		*size += (int64_t)chunk.n;
		n = source_read_full(rest, room, CHUNK, e);
		if (n < 0)
			return -1;
		chunk = str_make(room, (size_t)n);
	}
	return 0;
}

static int archive(struct pull *p, struct str head, struct source rest, struct err *e)
{
	static const char zeros[3 * 512]; /* padding, and the end of the archive */
	struct tar_entry entry = {
		.name = STR("disk/disk.img"), .mode = 0440, .uid = QEMU_USER, .gid = QEMU_USER
	};
	auto_fd file = path_open(p->blobs, "disk", O_RDWR | O_CREAT | O_EXCL, 0600, e);
	auto_buf header = BUF_INIT(HEADER_ROOM);
	struct tar_writer writer;
	struct disk_image disk;
	off_t start;

	if (file < 0)
		return -1;
	unlinkat(p->blobs, "disk", 0);
	tar_writer_init(&writer, append, &header);
	if (disk_image_check(head, 0, &disk, e) ||
	    spool(p->arena, file, head, rest, &entry.size, e) ||
	    tar_write_header(&writer, &entry, e))
		return -1;
	start = HEADER_ROOM - (off_t)header.n;
	if (fd_write_all(file, zeros, 1024 + (size_t)writer.pad) ||
	    lseek(file, start, SEEK_SET) < 0 || fd_write_all(file, header.p, header.n) ||
	    lseek(file, start, SEEK_SET) < 0)
		return err_sys(e, "write the disk image");
	return fd_take(&file);
}

struct replay {
	struct source_slice head;
	struct source rest;
};

static ssize_t replay_read(void *ctx, void *p, size_t n, struct err *e)
{
	struct replay *r = ctx;

	return source_read(r->head.n ? source_of_slice(&r->head) : r->rest, p, n, e);
}

static const struct inflate_limits limits = { .max_out = LOAD_MAX_BYTES };

bool import_is_disk(struct str head)
{
	struct source_slice slice = { .p = head.p, .n = head.n };
	struct inflate *z = inflate_new(INFLATE_AUTO, source_of_slice(&slice), &limits);
	char sector[DISK_IMAGE_HEAD];
	struct err ignored;
	ssize_t n = source_read_full(source_of_inflate(z), sector, sizeof sector, &ignored);

	inflate_free(z);
	return n > 0 && disk_image_detect(str_make(sector, (size_t)n));
}

int import_disk_archive(struct pull *p, struct str head, struct source rest, struct err *e)
{
	struct replay all = { { .p = head.p, .n = head.n }, rest };
	struct inflate *z =
		inflate_new(INFLATE_AUTO, (struct source){ replay_read, &all }, &limits);
	struct source plain = source_of_inflate(z);
	char first[HEADER_ROOM];
	ssize_t n = source_read_full(plain, first, sizeof first, e);
	int file = n < 0 ? -1 : archive(p, str_make(first, (size_t)n), plain, e);

	inflate_free(z);
	return file;
}
