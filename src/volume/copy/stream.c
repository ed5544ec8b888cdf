#include "volume/copy/stream.h"

#include "cluster/crc32c.h"
#include "codec/rec.h"
#include "os/fd.h"

#include <arpa/inet.h>
#include <errno.h>

#define CHUNK (64u << 10)

const struct field copy_frame_fields[] = {
	FIELD(1, copy_frame, type, "type", 0),
	FIELD(2, copy_frame, path, "path", 0),
	FIELD(3, copy_frame, data, "data", 0),
	FIELD(4, copy_frame, offset, "offset", 0),
	FIELD(5, copy_frame, size, "size", 0),
	FIELD(6, copy_frame, count, "count", 0),
	FIELD(7, copy_frame, mode, "mode", 0),
	FIELD(8, copy_frame, uid, "uid", 0),
	FIELD(9, copy_frame, gid, "gid", 0),
	FIELD(10, copy_frame, rdev, "rdev", 0),
	FIELD(11, copy_frame, mtime_s, "mtime_s", 0),
	FIELD(12, copy_frame, mtime_ns, "mtime_ns", 0),
	FIELD(13, copy_frame, atime_s, "atime_s", 0),
	FIELD(14, copy_frame, atime_ns, "atime_ns", 0),
	FIELD(15, copy_frame, xattrs, "xattrs", 0),
	FIELD(16, copy_frame, stamp, "stamp", 0),
	FIELD(17, copy_frame, patched, "patched", 0),
	FIELD(18, copy_frame, checksum, "checksum", 0),
	FIELD(19, copy_frame, version, "version", 0),
	FIELD(20, copy_frame, run, "run", 0),
	FIELD_END,
};

struct copy_stream copy_stream_of(int fd)
{
	const struct buf empty = BUF_INIT(COPY_FRAME_MAX + 2 * CHUNK);

	return (struct copy_stream){ .fd = fd, .in = empty, .out = empty };
}

void copy_stream_release(struct copy_stream *s)
{
	buf_release(&s->in);
	buf_release(&s->out);
	arena_release(&s->arena);
}

static int interrupted(struct err *e)
{
	return err_set(e, ECONNRESET, "the copy was interrupted");
}

int copy_stream_flush(struct copy_stream *s, struct err *e)
{
	if (s->out.n && fd_write_all(s->fd, s->out.p, s->out.n))
		return interrupted(e);
	s->out.n = 0;
	return 0;
}

int copy_frame_encode(struct buf *out, const struct copy_frame *f, struct err *e)
{
	size_t start = out->n + 4;
	uint32_t length;

	buf_be32(out, 0);
	rec_encode(out, copy_frame_fields, f);
	if (!buf_ok(out) || out->n - start > COPY_FRAME_MAX)
		return err_set(e, E2BIG, "more than 1 MiB of extended attributes");
	length = htonl((uint32_t)(out->n - start));
	memcpy(out->p + start - 4, &length, 4);
	return 0;
}

int copy_stream_put(struct copy_stream *s, const struct copy_frame *f, struct err *e)
{
	if (copy_frame_encode(&s->out, f, e))
		return -1;
	return s->out.n >= CHUNK ? copy_stream_flush(s, e) : 0;
}

int copy_stream_send(struct copy_stream *s, const struct copy_frame *f, struct err *e)
{
	return copy_stream_put(s, f, e) ? -1 : copy_stream_flush(s, e);
}

uint64_t copy_frame_checksum(const struct copy_frame *f)
{
	return COPY_CHECKSUM_BIT |
	       crc32c(crc32c(0, &f->offset, sizeof f->offset), f->data.p, f->data.n);
}

size_t copy_frame_size(const struct copy_frame *f)
{
	auto_buf head = BUF_INIT(2 * COPY_FRAME_MAX);
	struct copy_frame bare = *f;
	size_t size = 4 + f->data.n + (f->data.n > 0);

	for (size_t length = f->data.n; length; length >>= 7)
		size++;
	bare.data = STR_NONE;
	rec_encode(&head, copy_frame_fields, &bare);
	return size + head.n;
}

static int take(struct copy_stream *s, size_t n, struct str *out, struct err *e)
{
	if (s->consumed && s->in.n - s->consumed < n) {
		buf_consume(&s->in, s->consumed);
		s->consumed = 0;
	}
	while (s->in.n - s->consumed < n) {
		size_t room = n - s->in.n + CHUNK;
		void *to = buf_reserve(&s->in, room);
		ssize_t got =
			s->from.read ? source_read(s->from, to, room, e) : read(s->fd, to, room);

		if (got > 0)
			s->in.n += (size_t)got;
		else if (got < 0 && s->from.read)
			return -1;
		else if (got == 0 || errno != EINTR)
			return interrupted(e);
	}
	*out = str_make(s->in.p + s->consumed, n);
	s->consumed += n;
	return 0;
}

int copy_stream_get(struct copy_stream *s, struct copy_frame *f, struct err *e)
{
	struct str bytes = STR("\0\0\0\0");
	uint32_t length;

	*f = (struct copy_frame){ 0 };
	arena_reset(&s->arena, CHUNK);
	if (take(s, 4, &bytes, e))
		return -1;
	memcpy(&length, bytes.p, 4);
	length = ntohl(length);
	if (length > COPY_FRAME_MAX)
		return err_set(e, EBADMSG, "a frame of %u bytes is too long", length);
	if (take(s, length, &bytes, e) || rec_decode(&s->arena, bytes, copy_frame_fields, f, e))
		return -1;
	if (f->type == COPY_ERROR)
		return err_set(e, f->count > 0 && f->count < 256 ? (int)f->count : EIO, "%.*s",
		               STR_ARG(f->data));
	return 0;
}
