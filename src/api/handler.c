#include "api/handler.h"

#include "codec/json_format.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/time.h>

int api_get(struct req *r, struct str key, const struct field *f, void *out, struct err *e)
{
	auto_view t = { 0 };

	return api_view(r, &t, e) ?: view_get(&t, &r->arena, key, f, out, e);
}

int api_list(struct req *r, struct str prefix, const struct field *f, size_t size, void *list,
             struct err *e)
{
	auto_view t = { 0 };

	return api_view(r, &t, e) ?: view_list(&t, &r->arena, prefix, f, size, list, e);
}

int api_nodes(struct req *r, struct nodes *out, struct err *e)
{
	return api_list(r, STR(KEY_NODE "/"), node_fields, sizeof *out->v, out, e);
}

bool api_has(struct req *r, struct str key)
{
	auto_view t = { 0 };
	struct str value;

	return !api_view(r, &t, NULL) && view_get_raw(&t, &r->arena, key, &value, NULL) > 0;
}

int api_role_call(struct req *r, struct ipc_client *role, int op, const struct field *f,
                  const void *in, const struct field *of, void *out, int timeout_ms, struct err *e)
{
	struct ipc_call call = { .op = (uint16_t)op,
		                 .in_fields = f,
		                 .in = in,
		                 .out_fields = of,
		                 .out = out,
		                 .timeout_ms = timeout_ms };

	return ipc_call(role, &r->arena, &call, e);
}

int api_stream(struct req *r, struct str node, int op, const struct field *f, const void *in,
               int timeout_ms, struct err *e)
{
	size_t count = 1;
	int fd = -1;

	if (api_on(r, node, op, f, in, NULL, NULL, NULL, 0, &fd, &count, timeout_ms, e))
		return -1;
	return count ? fd : err_set(e, EIO, "the node answered without a stream");
}

void stream_set_timeout(int fd, int seconds)
{
	const struct timeval limit = { .tv_sec = seconds };

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
}

int api_exec(struct req *r, const struct container *c, struct exec_call *call, struct err *e)
{
	struct exec in = { .account = c->account, .container = c->id }, out = { 0 };

	call->config.attach_stdin = call->config.attach_stdout = true;
	in.config = call->config;
	if (api_command(r, CMD_EXEC_CREATE, exec_fields, &in, exec_fields, &out, e))
		return -1;
	call->id = out.id;
	call->account = c->account;
	call->container = c->id;
	return api_stream(r, c->node, OP_EXEC_START, exec_call_fields, call, NODE_TIMEOUT_MS, e);
}

int reply_array(struct req *r, const struct field *f, size_t size, const void *list, struct err *e)
{
	struct buf *b = reply_buf(r, 64 << 20);

	json_encode_list(b, f, size, list);
	return reply_json(r, 200, b, e);
}

struct buf *json_array_next(struct buf *b)
{
	buf_char(b, b->n ? ',' : '[');
	return b;
}

struct buf *json_array_end(struct buf *b)
{
	buf_puts(b, b->n ? "]" : "[]");
	return b;
}

void json_optional(struct buf *b, const char *name, struct str value)
{
	if (value.n)
		json_printf(b, ",'%s':'%.*s'", name, STR_ARG(value));
}
