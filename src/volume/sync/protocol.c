#include "volume/sync/protocol.h"

#include "codec/rec.h"
#include "os/path.h"

#include <arpa/inet.h>
#include <errno.h>

#define READ_AHEAD  (16 << 10)
#define QUEUE_BYTES (64 << 10)

static const struct field message_fields[] = {
	FIELD(1, sync_message, kind, "kind", 0),
	FIELD(2, sync_message, path, "path", 0),
	FIELD(3, sync_message, data, "data", 0),
	FIELD(4, sync_message, mode, "mode", 0),
	FIELD(5, sync_message, uid, "uid", 0),
	FIELD(6, sync_message, gid, "gid", 0),
	FIELD(7, sync_message, size, "size", 0),
	FIELD(8, sync_message, mtime_ns, "mtime_ns", 0),
	FIELD(9, sync_message, writer, "writer", 0),
	FIELD(10, sync_message, digest, "digest", 0),
	FIELD(11, sync_message, spare, "spare", 0),
	FIELD(12, sync_message, sets_owner, "sets_owner", 0),
	FIELD(13, sync_message, hashes, "hashes", 0),
	FIELD_END,
};

static int write_fd(void *fd, struct str bytes, struct err *e)
{
	return fd_write_all(*(int *)fd, bytes.p, bytes.n) ? err_sys(e, "send") : 0;
}

struct sync_stream sync_stream_of_fd(const int *fd)
{
	return (struct sync_stream){ .in = source_of_fd(fd), .write = write_fd };
}

void sync_stream_release(struct sync_stream *s)
{
	buf_release(&s->queued);
	buf_release(&s->received);
	s->taken = 0;
}

int sync_send(struct sync_stream *s, const struct sync_message *m, struct err *e)
{
	size_t start = s->queued.n;
	struct str bytes;
	uint32_t length;

	s->queued.max = QUEUE_BYTES + SYNC_MESSAGE_MAX;
	buf_be32(&s->queued, 0);
	rec_encode(&s->queued, message_fields, m);
	if (!buf_ok(&s->queued))
		return err_set(e, EMSGSIZE, "a sync message is too long");
	length = htonl((uint32_t)(s->queued.n - start - sizeof length));
	memcpy(s->queued.p + start, &length, sizeof length);
	if (!sync_is_question(m->kind) && m->kind != SYNC_END && s->queued.n < QUEUE_BYTES)
		return 0;
	bytes = buf_as_str(&s->queued);
	s->queued.n = 0;
	return s->write(s->in.ctx, bytes, e);
}

bool sync_path_is_clean(struct str path)
{
	struct str rest = str_drop(path, 1), name;

	if (str_is(path, "/"))
		return true;
	if (path.n > SYNC_PATH_MAX || !str_starts(path, STR("/")) || str_ends(path, STR("/")))
		return false;
	while (str_next(&rest, '/', &name))
		if (!path_is_name(name))
			return false;
	return true;
}

static int cut_off(struct err *e)
{
	return err_set(e, ECONNRESET, "the connection ended early; run the command again");
}

/* Returns 1 with the next `n` bytes, 0 if the stream has ended before the first, or -1. */
static int take(struct sync_stream *s, size_t n, struct str *out, struct err *e)
{
	struct buf *b = &s->received;

	b->max = SYNC_MESSAGE_MAX + READ_AHEAD;
	while (b->n - s->taken < n) {
		size_t wanted = n - (b->n - s->taken) + READ_AHEAD;
		ssize_t got;

		if (s->taken)
			buf_consume(b, s->taken);
		s->taken = 0;
		got = source_read(s->in, buf_reserve(b, wanted), wanted, e);
		if (got <= 0)
			return got < 0 ? -1 : b->n ? cut_off(e) : 0;
		b->n += (size_t)got;
	}
	*out = str_make(b->p + s->taken, n);
	s->taken += n;
	return 1;
}

int sync_receive(struct sync_stream *s, struct sync_message *m, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str bytes = STR("");
	uint32_t length;
	int got = take(s, sizeof length, &bytes, e);

	*m = (struct sync_message){ 0 };
	if (got != 1)
		return got;
	memcpy(&length, bytes.p, sizeof length);
	length = ntohl(length);
	if (length == 0 || length > SYNC_MESSAGE_MAX)
		return err_set(e, EBADMSG, "a sync message of %u bytes", length);
	if ((got = take(s, length, &bytes, e)) != 1)
		return got ?: cut_off(e);
	if (rec_decode(&a, bytes, message_fields, m, e))
		return -1;
	if (m->kind == SYNC_FLUSH || m->kind == SYNC_DATA || m->kind == SYNC_END ||
	    sync_path_is_clean(m->path))
		return 1;
	return err_set(e, EBADMSG, "invalid path %s", path_printable(&a, m->path).p);
}

int sync_ask(struct sync_stream *s, struct sync_message *m, sync_entry_fn *each, void *ctx,
             struct err *e)
{
	int got;

	if (sync_send(s, m, e))
		return -1;
	while ((got = sync_receive(s, m, e)) == 1 && m->kind != SYNC_END)
		if (each && each(ctx, m, e))
			return -1;
	if (got != 1)
		return got ? -1 : cut_off(e);
	return m->data.n ? err_set(e, EIO, "%.*s", STR_ARG(m->data)) : 0;
}
