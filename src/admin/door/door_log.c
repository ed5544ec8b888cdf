/* GET /triton/v1/door/log: the newest lines of all doors' access logs (door/access_log.c). */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "base/clock.h"
#include "model/door/door.h"
#include "os/fd.h"

#include <stdlib.h>

#define ASK_S 5

/* A node that has no door, or does not answer, has no lines. */
static struct str lines_of(struct req *r, const struct node *n, const struct door_log_call *call)
{
	auto_fd fd = api_stream(r, n->id, OP_DOOR_LOG, door_log_call_fields, call, ASK_S * 1000,
	                        &(struct err){ 0 });
	auto_buf text = BUF_INIT(DOOR_LOG_MAX);
	ssize_t got;

	if (fd < 0)
		return STR_NONE;
	fd_nonblock(fd, false);
	stream_set_timeout(fd, ASK_S);
	got = fd_read_full(fd, buf_reserve(&text, DOOR_LOG_MAX), DOOR_LOG_MAX);
	return got < 0 ? STR_NONE : arena_str(&r->arena, str_make(text.p, (size_t)got));
}

int admin_door_log(struct req *r, struct err *e)
{
	const struct principal *p = who(r);
	struct door_log_call call = { .account = p->operator_ ? STR_NONE : p->login };
	struct buf *out = reply_buf(r, SIZE_MAX);
	struct nodes nodes = { 0 };
	struct strs lines = { 0 };
	struct str line, time, rest;
	int64_t ns, since_ns = p->operator_ ? 0 : p->account->created.ns; /* logins are reused */

	if (req_query(r, "name").n &&
	    door_host_parse(&r->arena, req_query(r, "name"), &call.host, e))
		return -1;
	if (api_nodes(r, &nodes, e))
		return -1;
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++) {
		struct str text = n->worker || node_is_lost(n) ? STR_NONE : lines_of(r, n, &call);

		while (str_cut(text, '\n', &line, &text))
			if (str_cut(line, ' ', &time, &rest) && clock_parse(time, &ns) &&
			    ns >= since_ns && door_log_line_is_request(line))
				strs_add(&r->arena, &lines, line);
	}
	if (lines.n)
		qsort(lines.v, lines.n, sizeof *lines.v, str_order);
	for (size_t i = 0; i < lines.n; i++)
		buf_printf(out, "%.*s\n", STR_ARG(lines.v[i]));
	return reply_text(r, 200, "text/plain", buf_as_str(out), e);
}
