/* A session of protocol.h on the connection of an HTTP client. Blocks. */
#ifndef VOLUME_SYNC_CONNECTION_H
#define VOLUME_SYNC_CONNECTION_H

#include "http/client.h"
#include "volume/sync/protocol.h"

/* Takes the connection, once POST /triton/binds/sync has been answered. */
int sync_stream_take(struct http_client *http, struct sync_stream *out, struct err *e);
void sync_disconnect(struct sync_stream *stream); /* which may be zeroed */
#define auto_sync_connection __attribute__((cleanup(sync_disconnect))) struct sync_stream

#endif
