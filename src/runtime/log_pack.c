#include "runtime/log_pack.h"

#include "codec/crypto/sha256.h"
#include "os/fd.h"
#include "os/path.h"
#include "runtime/logs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

struct packer {
	int file, out;
	bool gap;
	struct log_part part;
	struct buf block;
	int64_t before_ns;
	char text[LOGS_LINE_BYTES], packed[LOG_PACKED_MAX];
};

/* Returns 0 while the file has no whole line. */
static int64_t file_id(int fd)
{
	uint64_t sum[4];
	struct sha256 hash;
	char piece[4096];
	ssize_t n;

	sha256_init(&hash);
	for (off_t at = 0; at < LOGS_LINE_BYTES && (n = pread(fd, piece, sizeof piece, at)) > 0;
	     at += n) {
		const char *end = memchr(piece, '\n', (size_t)n);

		sha256_add(&hash, piece, (size_t)(end ? end - piece : n));
		if (!end)
			continue;
		sha256_end(&hash, (unsigned char *)sum);
		return (int64_t)(sum[0] >> 11) + 1; /* exact in JSON too */
	}
	return 0;
}

static int64_t file_size(int fd)
{
	struct stat st;

	return fstat(fd, &st) ? 0 : st.st_size;
}

bool log_file_has(int fd, struct log_position at)
{
	return at.file && file_id(fd) == at.file && file_size(fd) >= at.offset;
}

int log_locate(int dir, struct log_position at)
{
	for (int i = 0;; i++) {
		char name[16];
		auto_fd fd = -1;

		snprintf(name, sizeof name, i ? "log.%d" : "log", i);
		fd = path_open(dir, name, O_RDONLY, 0, NULL);
		if (fd < 0 && i > 0)
			return at.file ? -1 : 0;
		if (at.file ? log_file_has(fd, at) : file_size(fd) > 0)
			return i > 0 || file_size(fd) > at.offset;
	}
}

static int part_send(struct packer *p, struct err *e)
{
	auto_buf b = BUF_INIT(2 * LOG_PART_MAX);

	/* A log of one file is emptied when it is full. */
	if (p->part.lines && !log_file_has(p->file, p->part.next))
		return err_set(e, ESTALE, "the log was rotated meanwhile");
	p->part.packed =
		p->part.lines ? log_lines_pack(buf_as_str(&p->block), p->packed) : STR_NONE;
	log_part_add(&b, &p->part);
	p->part = (struct log_part){ .next = p->part.next };
	p->block.n = 0;
	p->before_ns = 0;
	return fd_write_all(p->out, b.p, b.n) ? err_sys(e, "write the log") : 0;
}

static void line_add(struct packer *p, const struct logs_line *line)
{
	log_lines_add(&p->block, p->before_ns, line);
	p->before_ns = line->time_ns;
	p->part.newest_ns = MAX(p->part.newest_ns, line->time_ns);
	p->part.lines++;
}

/* Takes the whole lines among `n` bytes, and returns their length. */
static size_t text_add(struct packer *p, size_t n)
{
	char *at = p->text, *end;
	struct logs_line line;

	for (; (end = memchr(at, '\n', n - (size_t)(at - p->text))); at = end + 1) {
		if (!logs_parse(at, (size_t)(end - at), &line))
			continue;
		if (p->gap)
			line_add(p, &(struct logs_line){ STR(LOG_GAP), true, line.time_ns });
		p->gap = false;
		line_add(p, &line);
	}
	return at == p->text && n == sizeof p->text ? n : (size_t)(at - p->text);
}

/* It stops at the present size, since a container may write faster than this packs. */
static int file_pack(struct packer *p, int fd, struct err *e)
{
	int64_t id = file_id(fd), size = file_size(fd);
	struct log_position *at = &p->part.next;
	size_t taken = 1;

	if (!id)
		return 0;
	p->file = fd;
	*at = (struct log_position){ id, lseek(fd, 0, SEEK_CUR) };
	while (taken && at->offset < size) {
		ssize_t n = pread(fd, p->text, sizeof p->text, at->offset);

		if (n < 0)
			return err_sys(e, "read the log");
		taken = text_add(p, (size_t)n);
		at->offset += (int64_t)taken;
		if (p->block.n + sizeof p->text + sizeof LOG_GAP > LOG_BLOCK_MAX && part_send(p, e))
			return -1;
	}
	return p->part.lines ? part_send(p, e) : 0;
}

int log_pack(const int *fds, size_t n, bool gap, int out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct packer *p = arena_new(&a, struct packer);
	int rc = 0;

	p->out = out;
	p->gap = gap;
	p->block = BUF_INIT(LOG_BLOCK_MAX);
	while (n-- > 0 && rc == 0)
		rc = file_pack(p, fds[n], e);
	p->part.last = true;
	rc = rc ?: part_send(p, e);
	buf_release(&p->block);
	return rc;
}
