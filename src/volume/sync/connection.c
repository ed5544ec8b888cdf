#include "volume/sync/connection.h"

#include <errno.h>

#define STALL_MS 600000 /* a large directory takes long to remove */

static ssize_t read_conn(void *ctx, void *p, size_t n, struct err *e)
{
	struct conn *conn = ctx;

	return conn->ops->read(conn, p, n, e);
}

static int write_conn(void *conn, struct str bytes, struct err *e)
{
	return conn_write_all(conn, bytes.p, bytes.n, e);
}

int sync_stream_take(struct http_client *http, struct sync_stream *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str ahead;
	struct conn *conn = http_client_take(http, &a, &ahead);

	if (!conn || ahead.n) {
		conn_free(conn);
		return err_set(e, EIO, "the node could not start the sync; its log says why");
	}
	conn->timeout_ms = STALL_MS;
	*out = (struct sync_stream){ .in = { read_conn, conn }, .write = write_conn };
	return 0;
}

void sync_disconnect(struct sync_stream *stream)
{
	conn_free(stream->in.ctx);
	sync_stream_release(stream);
	*stream = (struct sync_stream){ 0 };
}
