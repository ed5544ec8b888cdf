#include "api/api.h"

#include "api/audit.h"
#include "api/auth/access.h"
#include "api/container/sizes.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/map.h"
#include "base/metrics.h"
#include "codec/rec.h"
#include "model/project/operation.h"
#include "os/fd.h"
#include "store/view_records.h"

#include <errno.h>
#include <semaphore.h>
#include <time.h>

#define COMMAND_TIMEOUT_MS 30000
#define COMMANDS_AT_ONCE   64                         /* of one account */
#define FRESH_TIMEOUT_MS   5000
#define NODE_START_MS      10000

int api_view(struct req *r, struct view_txn *t, struct err *e)
{
	budget_work();
	return view_begin(api_of(r)->view, t, e);
}

int api_fresh(void *ctx, struct arena *a, struct err *e)
{
	struct api *api = ctx;
	struct ipc_call c = { .op = OP_FRESH, .timeout_ms = FRESH_TIMEOUT_MS };

	return api->alone ? 0 : ipc_call(api->state, a, &c, e);
}

/* They stay: accounts are made by operators. */
static sem_t *places_of(struct str login)
{
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	static struct arena arena;
	static struct map all;
	sem_t *places;

	pthread_mutex_lock(&lock);
	places = map_get(&all, login);
	if (!places) {
		places = arena_new(&arena, sem_t);
		sem_init(places, 0, COMMANDS_AT_ONCE);
		map_put(&all, login, places);
	}
	pthread_mutex_unlock(&lock);
	return places;
}

/* The state runs commands in the order that they come: what one account has too many waits here, where others get past it. */
static int command_send(struct req *r, struct ipc_call *c, struct err *e)
{
	const struct timespec until = { .tv_sec = time(NULL) + COMMAND_TIMEOUT_MS / 1000 };
	sem_t *places = who(r)->operator_ ? NULL : places_of(who(r)->login);
	int rc;

	budget_rest();
	while (places && sem_timedwait(places, &until))
		if (errno != EINTR)
			return err_set(e, EAGAIN, "too many changes of account %.*s are waiting; try again", STR_ARG(who(r)->login));
	rc = ipc_call(api_of(r)->state, &r->arena, c, e);
	if (places)
		sem_post(places);
	return rc;
}

int api_command(struct req *r, int cmd, const struct field *f, const void *in, const struct field *of, void *out, struct err *e)
{
	struct command_call call = { .cmd = (uint32_t)cmd, .account = who(r)->login, .operator_ = who(r)->operator_,
				     .actor = who(r)->actor.n ? who(r)->actor : who(r)->chooser,
				     .request_id = str_of(r->id), .payload = rec_encode_arena(&r->arena, f, in) };
	struct command_done done = { 0 };
	struct ipc_call c = { .op = OP_COMMAND, .in_fields = command_call_fields, .in = &call, .out_fields = command_done_fields,
			      .out = &done, .timeout_ms = COMMAND_TIMEOUT_MS };

	if (who(r)->user.n) {
		const struct policy_request q = api_policy_request(r);

		call.payload = rec_encode_arena(&r->arena, user_command_fields, &(struct user_command){ call.cmd, call.payload, api_active_role_ids(r),
						who(r)->user_id, q.source_ip, q.method, q.user_agent, q.datacenter });
		call.cmd = CMD_AS_USER;
	}
	if (who(r)->operation.number) {
		const struct operation_fence fence = { who(r)->operation.project, who(r)->operation.number, who(r)->operation.term };

		call.payload = rec_encode_arena(&r->arena, operation_command_fields, &(struct operation_command){ fence, call.cmd, call.payload });
		call.cmd = CMD_IN_OPERATION;
	}
	int64_t began_ns = clock_mono_ns();

	if (command_send(r, &c, e))
		return -1;
	histogram_observe(&metrics.commits, clock_mono_ns() - began_ns);
	view_notify(api_of(r)->view, done.revision);  /* the state role answers when it has applied it here: the view has it */
	if (of && done.payload.n && rec_decode(&r->arena, done.payload, of, out, e))
		return -1;
	audit_command(r, cmd, f, in, done.payload.n ? of : NULL, out);
	return 0;
}

int api_command_steps(struct req *r, int cmd, const struct field *f, const void *in, struct err *e)
{
	struct removal out;

	do {
		out.more = false;
		if (api_command(r, cmd, f, in, removal_fields, &out, e))
			return -1;
	} while (out.more);
	return 0;
}

static int ask_once(struct req *r, struct arena *a, struct str node, struct ipc_call *c, struct err *e)
{
	struct api *api = api_of(r);
	struct remote_call there = { .node = node, .op = c->op, .timeout_ms = c->timeout_ms, .witness = c->out_fds_max == 2,
		.owner = who(r)->operator_ ? STR_NONE : who(r)->login };

	if (!node.n || str_eq(node, api->node_id))
		return ipc_call(api->node, a, c, e);
	if (c->in_fields)
		there.body = rec_encode_arena(a, c->in_fields, c->in);
	c->op = OP_REMOTE;
	c->in_fields = remote_call_fields;
	c->in = &there;
	return ipc_call(api->peer, a, c, e);
}

int api_ask(struct req *r, struct arena *a, struct str node, struct ipc_call *c, struct err *e)
{
	const struct ipc_call asked = *c;
	int64_t until = clock_mono_ms() + NODE_START_MS;
	struct err why = { 0 };

	while (ask_once(r, a, node, c, &why)) {
		if (why.code != OP_TOO_EARLY)
			return err_set(e, why.code, "%s", why.msg);
		if (clock_mono_ms() >= until)
			return err_set(e, EAGAIN, "%s", why.msg);
		*c = asked;
		clock_sleep_ms(50);
	}
	return 0;
}

int api_on(struct req *r, struct str node, int op, const struct field *f, const void *in, const struct field *of, void *out,
	   const int *fds, size_t nfds, int *got, size_t *ngot, int timeout_ms, struct err *e)
{
	struct ipc_call c = { .op = (uint16_t)op, .in_fields = f, .in = in, .fds = fds, .nfds = nfds, .out_fields = of, .out = out,
			      .out_fds = got, .out_fds_max = ngot ? *ngot : 0, .timeout_ms = timeout_ms };
	int rc = api_ask(r, &r->arena, node, &c, e);

	if (ngot)
		*ngot = c.out_nfds;
	return rc;
}

int api_node(struct req *r, int op, const struct field *f, const void *in, const struct field *of, void *out,
	     const int *fds, size_t nfds, int *got, size_t *ngot, int timeout_ms, struct err *e)
{
	return api_on(r, STR_NONE, op, f, in, of, out, fds, nfds, got, ngot, timeout_ms, e);
}

int api_count(struct req *r, struct str node, int op, const struct field *f, const void *in, int64_t *bytes, struct err *e)
{
	char text[24] = "";
	auto_fd fd = -1;
	size_t n = 1;

	if (api_node_is_lost(r, node))
		return err_set(e, EAGAIN, "its node is lost");
	if (api_on(r, node, op, f, in, NULL, NULL, NULL, 0, &fd, &n, NODE_TIMEOUT_MS, e))
		return -1;
	if (n != 1 || fd_read_full(fd, text, sizeof(text) - 1) < 0 || !str_to_i64(str_of(text), bytes))
		return err_set(e, EIO, "the bytes could not be counted");
	return 0;
}

int records_need(struct req *r, int64_t records, const char *what, struct err *e)
{
	auto_view t = { 0 };
	struct cluster all = { 0 };

	if (api_view(r, &t, e) || view_get(&t, &r->arena, STR("m/cluster"), cluster_fields, &all, e) < 0)
		return -1;
	return all.records >= records ? 0 :
	       err_set(e, ENOTSUP, "%s is not possible before every node runs a newer build of triton; see triton node list", what);
}

int reply_json(struct req *r, int status, struct buf *b, struct err *e)
{
	if (!buf_ok(b))
		return err_set(e, E2BIG, "the answer is longer than %zu bytes; ask for less with a filter", b->max);
	buf_char(b, '\n');
	return reply_text(r, status, "application/json", buf_as_str(b), e);
}

int event_since(struct view_txn *t, struct arena *a, int64_t revision, struct str id, const char *action, struct event *ev, struct err *e)
{
	auto_records s = view_keys_from(t, STR("e/"), arena_printf(a, "e/%020lld/", (long long)revision), e);
	int found = 0;

	if (s.failed)
		return -1;
	while (!found && view_keys_next(&s)) {
		struct event one = { 0 };
		struct err ignored;

		if (rec_decode(a, s.val, event_fields, &one, &ignored) == 0 && str_eq(one.id, id) && str_is(one.action, action)) {
			rec_copy(a, event_fields, ev, &one);
			found = 1;
		}
	}
	return found;
}

int api_wait(struct req *r, int64_t seen, struct err *e)
{
	auto_view t = { 0 };

	budget_rest();
	view_wait(api_of(r)->view, seen + 1, 1000);
	if ((who(r)->user.n || who(r)->actor.n) && (view_begin(api_of(r)->view, &t, e) || api_reauthenticate(r, &t, e)))
		return -1;
	/* Also where there is always something new. In its first second one that has only ended its own side may hear the answer. */
	return r->conn && clock_mono_ns() - r->start_ns >= 1000000000 && reply_client_gone(r) ? err_set(e, EPIPE, "the client has gone") : 0;
}
