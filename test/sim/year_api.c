/* The program's API handlers run in the simulation's process. The linker's --wrap (SIM_WRAP in the
 * Makefile) gives them the functions below in place of other roles, time and a client. */
#include "sim/year.h"

#include "admin/admin.h"
#include "api/problem/list.h"
#include "base/budget.h"
#include "codec/rec.h"
#include "docker/docker.h"
#include "http/client.h"
#include "http/private.h"

#include <errno.h>
#include <stdlib.h>

#define PATIENCE_MS 60000 /* of a client; a removal may wait for a verdict and then for a lease */

static struct api api = { .node_id = { "leader", 6 } };
static struct listener listener = { .ctx = &api };

struct req *request_begin(const char *login)
{
	struct req *r = calloc(1, sizeof *r);
	struct principal *caller;

	if (!r)
		abort();
	api.view = year.view;
	caller = arena_new(&r->arena, struct principal);
	caller->login = str_of(login);
	caller->operator_ = str_is(caller->login, OPERATOR_ACCOUNT);
	r->listener = &listener;
	r->principal = caller;
	r->start_ns = year.now_ms * NS_PER_MS;
	return r;
}

void request_end(struct req **r)
{
	if (!*r)
		return;
	arena_release(&(*r)->arena);
	buf_release(&(*r)->out);
	free(*r);
}

bool api_handle(const char *login, endpoint_fn *handler, struct str name, struct pair option)
{
	auto_request r = request_begin(login);
	struct err e;

	pairs_add(&r->arena, &r->vars, STR("node"), name);
	pairs_add(&r->arena, &r->vars, STR("login"), name);
	pairs_add(&r->arena, &r->vars, STR("name"), name);
	pairs_add(&r->arena, &r->vars, STR("project"), name);
	pairs_add(&r->arena, &r->query, option.key, option.val);
	if (handler(r, &e) == 0)
		return true;
	year.e = e;
	return false;
}

struct problems status_problems(void)
{
	auto_request r = request_begin(OPERATOR_ACCOUNT);
	struct problems found = { 0 }, kept = { 0 };

	hosts_copy_images();
	if (problems_read(r, NULL, &found, &year.e))
		year_fail("the status cannot be read: %s", year.e.msg);
	EACH_IN (p, found) {
		struct problem copy;

		rec_copy(&year.lasting, problem_fields, &copy, p);
		ARENA_APPEND(&year.lasting, &kept, copy);
	}
	return kept;
}

/* --- whole requests --- */

static struct buf answer = BUF_INIT(SIZE_MAX); /* to the last one, with its head */

static ssize_t answer_write(struct conn *c, const void *p, size_t n, struct err *e)
{
	(void)c, (void)e;
	buf_add(&answer, p, n);
	return (ssize_t)n;
}

static int answer_flush(struct conn *c, struct err *e)
{
	(void)c, (void)e;
	return 0;
}

/* The whole request waits in the server's buffer, so nothing reads from the connection. */
int api_request(const char *method, struct str target, struct str header, struct str body)
{
	static const struct conn_ops ops = { .write = answer_write, .flush = answer_flush };
	static struct listener operation = { .endpoints = docker_endpoints,
		                             .more_endpoints = admin_endpoints,
		                             .authorize = authorize_operation,
		                             .ctx = &api };
	struct conn conn = { .ops = &ops, .fd = -1 };
	auto_request r = request_begin(OWNER);
	struct err e = { 0 };

	r->conn = &conn;
	r->listener = &operation;
	r->in = (struct buf)BUF_INIT(SIZE_MAX);
	buf_printf(&r->in,
	           "%s %.*s HTTP/1.1\r\nHost: node\r\n%.*s\r\nContent-Type: application/json\r\n"
	           "Content-Length: %zu\r\n\r\n%.*s",
	           method, STR_ARG(target), STR_ARG(header), body.n, STR_ARG(body));
	answer.n = 0;
	if (request_read(r, &e) == 1) {
		request_body_begin(r);
		request_answer(r, &e);
	}
	budget_end();
	buf_release(&r->in);
	year.e = e;
	return r->status;
}

/* --- what the handlers and the drivers call --- */

static int run_command(struct arena *a, const struct command_call *q, struct command_done *done,
                       struct err *e)
{
	if (!year_send_payload(NULL, q->account, (int)q->cmd, q->payload))
		return err_set(e, year.e.code, "%s", arena_cstr(a, str_of(year.e.msg)));
	*done = (struct command_done){ year_revision(), arena_str(a, year.result) };
	return 0;
}

/* The status asks from several threads, so this changes nothing. */
static int ask_node(const struct remote_call *q, void *out, struct err *e)
{
	const struct host *h = host_named(q->node);
	int64_t disk = INT64_C(4) << 40;

	if (!host_is_reachable(h))
		return err_set(e, ETIMEDOUT, "the node does not answer");
	if (q->op != OP_NODE_INFO)
		return err_set(e, ENOTSUP, "a simulated node has no files");
	*(struct node_info *)out =
		(struct node_info){ .disk = disk, .disk_free = h->disk_full ? 0 : disk };
	return 0;
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker prescribes these names */

int __wrap_ipc_call(struct ipc_client *to, struct arena *a, struct ipc_call *call, struct err *e)
{
	(void)to;
	if (call->op == OP_COMMAND)
		return run_command(a, call->in, call->out, e);
	if (call->op == OP_REMOTE)
		return ask_node(call->in, call->out, e);
	return call->op == OP_FRESH ? 0 : err_set(e, ENOTSUP, "that role is not simulated");
}

int __wrap_api_wait(struct req *r, int64_t seen, struct err *e)
{
	(void)seen;
	year_tick_within_request();
	if (year.now_ms - r->start_ns / NS_PER_MS > PATIENCE_MS)
		return err_set(e, EPIPE, "the client has gone");
	return 0;
}

int __wrap_http_body(struct http_client *c, struct arena *a, size_t max, struct str *out,
                     struct err *e)
{
	struct str all = buf_as_str(&answer), gap = STR("\r\n\r\n");

	(void)c, (void)max, (void)e;
	*out = arena_str(a, str_drop(all, (size_t)str_find_str(all, gap) + gap.n));
	return 0;
}

/* Only a whole request has a connection, and gets its answer as text. */
typeof(reply) __real_reply;
typeof(reply_text) __real_reply_text;

int __wrap_reply(struct req *r, int status, const struct field *f, const void *body, struct err *e)
{
	if (r->conn)
		return __real_reply(r, status, f, body, e);
	year.reply = f ? rec_encode_arena(&year.lasting, f, body) : STR_NONE;
	r->status = status;
	return 0;
}

int __wrap_reply_text(struct req *r, int status, const char *type, struct str body, struct err *e)
{
	if (r->conn)
		return __real_reply_text(r, status, type, body, e);
	return __wrap_reply(r, status, NULL, NULL, e);
}

/* NOLINTEND(bugprone-reserved-identifier) */
