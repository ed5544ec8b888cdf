/* GET /triton/v1/roles, /machine and /log, of this node or of the one that ?node= names. */
#include "admin/admin.h"

#include "base/clock.h"
#include "ipc/rundir.h"

#include <errno.h>

#define ASK_MS 10000

static int find_node(struct req *r, struct node *n, struct err *e)
{
	struct str ref = req_query(r, "node");

	if (!ref.n)
		return 0;
	if (admin_node_named(r, ref, n, e))
		return -1;
	return 0;
}

static int ask(struct req *r, struct arena *a, const struct node *n, struct ipc_call *call,
               struct err *e)
{
	call->timeout_ms = ASK_MS;
	if (api_ask(r, a, n->id, call, e))
		return n->name.n ? err_wrap(e, "node %.*s", STR_ARG(n->name)) : -1;
	return 0;
}

int admin_roles(struct req *r, struct err *e)
{
	struct node n = { 0 };
	struct role_report out = { 0 };
	struct ipc_call call = { .op = OP_NODE_ROLES,
		                 .out_fields = role_report_fields,
		                 .out = &out };

	if (find_node(r, &n, e) || ask(r, &r->arena, &n, &call, e))
		return -1;
	return reply(r, 200, role_report_fields, &out, e);
}

int admin_machine(struct req *r, struct err *e)
{
	struct node n = { 0 };
	struct text_reply out = { 0 };
	struct ipc_call call = { .op = OP_NODE_FACTS,
		                 .out_fields = text_reply_fields,
		                 .out = &out };

	if (find_node(r, &n, e) || ask(r, &r->arena, &n, &call, e))
		return -1;
	return reply_text(r, 200, "text/plain", out.text, e);
}

int admin_log(struct req *r, struct err *e)
{
	struct node n = { 0 };
	struct log_cursor at = { 0 };

	if (req_query_i64(r, "tail", -1, &at.tail, e) || find_node(r, &n, e))
		return -1;
	for (;;) {
		auto_arena a = ARENA_INIT;
		struct log_cursor next = { 0 };
		struct ipc_call call = { .op = OP_NODE_LOG,
			                 .in_fields = log_cursor_fields,
			                 .in = &at,
			                 .out_fields = log_cursor_fields,
			                 .out = &next };

		if (ask(r, &a, &n, &call, e) ||
		    (!r->status && reply_begin(r, 200, "application/x-ndjson", e)))
			return -1;
		if (next.text.n && reply_write(r, next.text.p, next.text.n, e))
			return -1;
		at.inode = next.inode;
		at.offset = next.offset;
		if (next.text.n)
			continue;
		if (!req_query_bool(r, "follow") || reply_client_gone(r))
			return reply_end(r, e);
		clock_sleep_ms(LOG_POLL_MS);
	}
}
