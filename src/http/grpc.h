/* gRPC on one connection, as its server or its client; nghttp2 speaks HTTP/2. One thread moves the
 * bytes in grpc_run(). Each call belongs to one other thread, whose functions block. Flow control
 * bounds what a call buffers in either direction. There is no compression. */
#ifndef HTTP_GRPC_H
#define HTTP_GRPC_H

#include "codec/proto.h"
#include "http/conn.h"

#define GRPC_MESSAGE_MAX (4 << 20)
#define GRPC_WAIT_MS     300000 /* for a message that is due */

struct grpc;
struct grpc_call;

/* Takes a call that the client began, on the thread of grpc_run(). */
typedef void grpc_accept_fn(void *ctx, struct grpc_call *call);

struct grpc *grpc_new(grpc_accept_fn *accept, void *ctx,
                      struct err *e); /* a client without `accept` */
/* Returns when the connection has ended; all calls fail from then on. `ahead` was already read. */
void grpc_run(struct grpc *g, struct conn *conn, struct str ahead);
/* The same for a connection whose bytes are field 1 of the messages of a call. */
void grpc_run_tunnel(struct grpc *g, struct grpc_call *tunnel);
void grpc_free(struct grpc *g); /* once no thread has a call */

/* Client: `method` is "/package.Service/Method"; `metadata` may be NULL and may repeat keys. */
struct grpc_call *grpc_begin(struct grpc *g, const char *method, const struct pairs *metadata);
void grpc_close_send(struct grpc_call *c);
void grpc_release(struct grpc_call **c); /* cancels a call that has not ended; NULL is fine */
#define auto_call __attribute__((cleanup(grpc_release))) struct grpc_call *

/* Server. */
struct str grpc_header(const struct grpc_call *c, const char *name); /* ":path" is the method */
bool grpc_is_cancelled(struct grpc_call *c);
void grpc_shutdown_on_cancel(struct grpc_call *c, int socket); /* borrowed until grpc_finish() */
/* Sends the status and releases the call. ENOSYS is UNIMPLEMENTED; NULL is OK. */
void grpc_finish(struct grpc_call *c, const struct err *failed);

/* Errors: EPIPE, EMSGSIZE, or the server's. */
int grpc_send(struct grpc_call *c, const struct field *f, const void *in, struct err *e);
int grpc_send_bytes(struct grpc_call *c, struct str message, struct err *e);
/* 1 and a message that is valid until the next one, or 0 at the end. Errors: EPIPE, EMSGSIZE,
 * ETIMEDOUT (the call goes on); of the server: ENOENT (NOT_FOUND), ENOSYS (UNIMPLEMENTED), EIO. */
int grpc_recv(struct grpc_call *c, struct str *message, int timeout_ms, struct err *e);
/* The one message that must come, copied to `a`. */
int grpc_recv_one(struct grpc_call *c, struct arena *a, const struct field *f, void *out,
                  struct err *e);

/* Percent-encodes all but letters, digits and "-._/", so that any text fits a header. */
struct str grpc_escape(struct arena *a, struct str text);

#endif
