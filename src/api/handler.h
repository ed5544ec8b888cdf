/* Steps that the handlers of all APIs share. What they return lives in the request's arena. */
#ifndef API_HANDLER_H
#define API_HANDLER_H

#include "api/api.h"

/* As view_get(), view_list() and view_nodes(), with their own transaction. */
int api_get(struct req *r, struct str key, const struct field *f, void *out, struct err *e);
int api_list(struct req *r, struct str prefix, const struct field *f, size_t size, void *list,
             struct err *e);
int api_nodes(struct req *r, struct nodes *out, struct err *e);
bool api_has(struct req *r, struct str key); /* false also if the state cannot be read */

bool account_is_suspended_in(struct view_txn *t, struct str login); /* accounts.c */

/* As api_node(), for any role of this node and without descriptors. Blocks. */
int api_role_call(struct req *r, struct ipc_client *role, int op, const struct field *f,
                  const void *in, const struct field *of, void *out, int timeout_ms, struct err *e);

/* As api_on(), for an operation that answers with one descriptor. Returns that, or -1. */
int api_stream(struct req *r, struct str node, int op, const struct field *f, const void *in,
               int timeout_ms, struct err *e);
void stream_set_timeout(int fd, int seconds); /* of each read */

/* Creates and starts call->config in `c`, and completes `call`. Returns its stream, or -1. */
int api_exec(struct req *r, const struct container *c, struct exec_call *call, struct err *e);

/* Answers 200 with a JSON array. */
int reply_array(struct req *r, const struct field *f, size_t size, const void *list, struct err *e);

/* For a buffer that holds nothing but one JSON array: before each element, and after the last. Both
 * return `b`. */
struct buf *json_array_next(struct buf *b);
struct buf *json_array_end(struct buf *b);

/* Adds a further member to an open JSON object, unless the value is empty. */
void json_optional(struct buf *b, const char *name, struct str value);

#endif
