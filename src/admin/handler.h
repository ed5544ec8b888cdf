/* Steps that the handlers of all APIs share. What they return lives in the request's arena. */
#ifndef ADMIN_HANDLER_H
#define ADMIN_HANDLER_H

#include "api/api.h"

/* As view_get(), view_list(), view_nodes() and admin_node_find(), with their own transaction. */
int api_get(struct req *r, struct str key, const struct field *f, void *out, struct err *e);
int api_list(struct req *r, struct str prefix, const struct field *f, size_t size, void *list,
             struct err *e);
int api_nodes(struct req *r, struct nodes *out, struct err *e);
int admin_node_named(struct req *r, struct str ref, struct node *out, struct err *e);
bool api_has(struct req *r, struct str key); /* false also if the state cannot be read */

/* As api_node(), for any role of this node and without descriptors. Blocks. */
int api_role_call(struct req *r, struct ipc_client *role, int op, const struct field *f,
                  const void *in, const struct field *of, void *out, int timeout_ms, struct err *e);

/* Answers 200 with a JSON array. */
int reply_array(struct req *r, const struct field *f, size_t size, const void *list, struct err *e);

#endif
