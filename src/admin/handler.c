#include "admin/handler.h"

#include "admin/admin.h"
#include "codec/json.h"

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

int admin_node_named(struct req *r, struct str ref, struct node *out, struct err *e)
{
	auto_view t = { 0 };

	return api_view(r, &t, e) ? -1 : admin_node_find(r, &t, ref, out, e);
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

int reply_array(struct req *r, const struct field *f, size_t size, const void *list, struct err *e)
{
	struct buf *b = reply_buf(r, 64 << 20);

	json_encode_list(b, f, size, list);
	return reply_json(r, 200, b, e);
}
