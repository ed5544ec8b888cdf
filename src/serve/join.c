#include "serve/join.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/version.h"
#include "cluster/lineage.h"
#include "codec/hex.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "codec/crypto/seal.h"
#include "codec/crypto/x509.h"
#include "http/client.h"
#include "ipc/spawn.h"
#include "model/node/system.h"
#include "model/node/token.h"
#include "model/node/waiting.h"
#include "os/fd.h"
#include "overlay/tunnel.h"
#include "role/confine.h"
#include "serve/check.h"
#include "serve/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#define ANSWER_MAX (64 << 10)

struct join_message { struct str message; };          /* how the other side says no */
static const struct field join_message_fields[] = { FIELD(1, join_message, message, "message", 0), FIELD_END };

/* What goes to the child and what comes back; records in a pipe. */
struct join_call { struct str host, authority; int64_t port; struct join_request request; struct probe_request probe; struct str source; };
static const struct field join_call_fields[] = {
	FIELD(1, join_call, host,      "host",      0),
	FIELD(2, join_call, authority, "authority", 0),
	FIELD(3, join_call, port,      "port",      0),
	FIELD_OBJ(4, join_call, request, "request", 0, join_request_fields),
	FIELD_OBJ(5, join_call, probe, "probe", 0, probe_request_fields),
	FIELD(6, join_call, source,    "source",    0),
	FIELD_END
};
struct join_heard { struct str problem; struct join_answer answer; int64_t code; struct probe_answer probe; }; /* code: the problem's errno */
static const struct field join_heard_fields[] = {
	FIELD(1, join_heard, problem, "problem", 0),
	FIELD_OBJ(2, join_heard, answer, "answer", 0, join_answer_fields),
	FIELD(3, join_heard, code,    "code",    0),
	FIELD_OBJ(4, join_heard, probe, "probe", 0, probe_answer_fields),
	FIELD_END
};

/* --- the child ----------------------------------------------------------------------------------------- */

static int said_no(struct arena *a, struct http_client *c, const struct join_call *call, int status, struct err *e)
{
	struct join_message m = { 0 };
	struct str body;
	struct err ignored;

	if (http_body(c, a, ANSWER_MAX, &body, &ignored) == 0 && json_decode(a, body, join_message_fields, &m, &ignored) == 0 && m.message.n)
		return err_set(e, status >= 500 ? EAGAIN : EPERM, "%.*s:%lld says: %.*s", STR_ARG(call->host), (long long)call->port,
		               STR_ARG(str_head(m.message, 400)));
	return err_set(e, EPROTO, "%.*s:%lld answered with status %d; is it the --peer address of a node?", STR_ARG(call->host),
	               (long long)call->port, status);
}

/* POST /probe if the call has a probe, else POST /join. */
static int ask(struct arena *a, const struct join_call *call, struct join_heard *out, struct err *e)
{
	bool probe = call->probe.address.n;
	struct http_client c = { .host = STR(PEER_ANY_NODE), .address = call->host, .port = (int)call->port, .tls = true,
		.trust = { .pin = call->authority, .insecure = !call->authority.n }, .stall_ms = 30000, .source = call->source };
	auto_buf b = BUF_INIT(ANSWER_MAX);
	struct http_head head = { 0 };
	struct str body;
	int rc;

	if (probe)
		json_encode(&b, probe_request_fields, &call->probe);
	else
		json_encode(&b, join_request_fields, &call->request);
	rc = http_request(&c, "POST", probe ? STR("/probe") : STR("/join"), STR("Content-Type: application/json\r\n"), buf_as_str(&b), &head, e);
	if (rc && strstr(e->msg, "pinned"))
		err_set(e, EPERM, "%.*s:%lld belongs to another data center than %s: its certificate is of another authority, or the CA has been rotated since",
		        STR_ARG(call->host), (long long)call->port, call->request.token.n ? "the token" : "--authority");
	else if (rc && strstr(e->msg, "other names than " PEER_ANY_NODE))
		err_set(e, EPERM, "%.*s:%lld is a worker; join at a manager", STR_ARG(call->host), (long long)call->port);
	else if (rc && str_starts(str_of(e->msg), STR(PEER_ANY_NODE ": connect to ")))
		memmove(e->msg, e->msg + strlen(PEER_ANY_NODE ": "), sizeof e->msg - strlen(PEER_ANY_NODE ": "));
	else if (rc)
		err_wrap(e, "%.*s:%lld", STR_ARG(call->host), (long long)call->port);
	else if (probe && head.status == 503)
		rc = err_set(e, ENOTSUP, "%.*s:%lld is busy", STR_ARG(call->host), (long long)call->port);
	else if (head.status == 202)
		rc = err_set(e, EINPROGRESS, "this machine has not been accepted yet");
	else if (head.status != 200)
		rc = said_no(a, &c, call, head.status, e);
	else if (http_body(&c, a, ANSWER_MAX, &body, e))
		rc = -1;
	else
		rc = probe ? json_decode(a, body, probe_answer_fields, &out->probe, e) : json_decode(a, body, join_answer_fields, &out->answer, e);
	http_client_release(&c);
	return rc;
}

/* Only what the token names may be believed. */
static int check_authority(struct arena *a, struct str pem, struct str authority, struct err *e)
{
	struct str der;

	if (x509_from_pem(a, pem, &der, e))
		return -1;
	return !authority.n || str_eq(x509_fingerprint(a, der), authority) ? 0 : err_set(e, EPROTO, "the authority is another one than the token says");
}

int role_join(int argc, char **argv)
{
	auto_arena a = ARENA_INIT;
	struct join_call call = { 0 };
	struct join_heard heard = { 0 };
	char *text = arena_alloc(&a, ANSWER_MAX);
	int in = spawn_fd("call", 0), out = spawn_fd("answer", 0);
	struct err e = { 0 };
	struct str said;
	ssize_t n;

	signal(SIGPIPE, SIG_IGN);
	if (argc < 2 || in < 0 || out < 0) {
		fputs("triton-join is started by serve\n", stderr);
		return 2;
	}
	log_open("join", 2, LOG_INFO);
	n = fd_read_full(in, text, ANSWER_MAX);
	if (n < 0 || confine(&confine_pull, (unsigned)strtoul(argv[1], NULL, 10), "", &e) ||
	    rec_decode(&a, str_make(text, (size_t)n), join_call_fields, &call, &e) || ask(&a, &call, &heard, &e) ||
	    (!call.probe.address.n && check_authority(&a, heard.answer.ca_pem, call.authority, &e)))
		heard = (struct join_heard){ .problem = e.code ? str_of(e.msg) : STR("the join process failed"), .code = e.code };
	said = rec_encode_arena(&a, join_heard_fields, &heard);
	fd_write_all(out, said.p, said.n);
	return heard.problem.n ? 1 : 0;
}

/* --- serve's side -------------------------------------------------------------------------------------- */

static int run_child(struct arena *a, const struct join_call *call, int64_t uid, struct join_heard *out, struct err *e)
{
	const char *args[] = { arena_cstr(a, arena_printf(a, "%lld", (long long)uid)), NULL };
	struct str text = rec_encode_arena(a, join_call_fields, call);
	char *answer = arena_alloc(a, ANSWER_MAX);
	int in[2], back[2];
	struct spawned child;
	ssize_t n = -1;

	if (pipe2(in, O_CLOEXEC))
		return err_sys(e, "make a pipe");
	if (pipe2(back, O_CLOEXEC)) {
		close(in[0]);
		close(in[1]);
		return err_sys(e, "make a pipe");
	}
	struct spawn_fd fds[] = { { "call", in[0] }, { "answer", back[1] } };
	int rc = spawn(&(struct spawn){ .role = "join", .args = args, .fds = fds, .nfds = 2, .log_fd = -1, .death_signal = SIGKILL }, &child, e);

	close(in[0]);
	close(back[1]);
	if (rc == 0) {
		fd_write_all(in[1], text.p, text.n);  /* a few hundred bytes: a pipe holds them */
		close(in[1]);
		n = fd_read_full(back[0], answer, ANSWER_MAX);
		waitpid(child.pid, NULL, 0);
		close(child.pidfd);
	} else {
		close(in[1]);
	}
	close(back[0]);
	if (rc)
		return -1;
	return n > 0 ? rec_decode(a, str_make(answer, (size_t)n), join_heard_fields, out, e) : err_set(e, EIO, "the join process ended without an answer");
}

static int adopt(struct arena *a, struct datadir *d, const struct join_answer *in, struct err *e)
{
	struct datadir_adopted got = { .ca_pem = in->ca_pem, .certificate = in->certificate, .datacenter = in->datacenter, .suffix = in->suffix, .server = in->server };
	struct str sealed;
	int rc;

	if (!hex_decode(a, in->sealed, &sealed) || in->server <= 0)
		return err_set(e, EPROTO, "the answer is malformed");
	if ((in->lineage.n && lineage_write(d->state, in->lineage, e)) || (!in->certificate.n && unseal(a, &d->node_key, sealed, &got.ca_key, e)))
		return -1;
	rc = datadir_adopt(a, d, &got, e);
	secret_wipe((char *)got.ca_key.p, got.ca_key.n);
	if (rc == 0) {
		d->server = in->server;
		d->lineage = in->lineage;
		d->datacenter = in->datacenter;
		d->suffix = in->suffix;
	}
	return rc;
}

/* Machines of a rack start in any order, so only a refusal ends the wait. */
static int wait_for_accept(struct serve *s, struct join_call *call, int64_t uid, struct str code, struct join_heard *out, struct err *e)
{
	struct arena *a = &s->arena;
	bool shown = false;
	int checked = 0;

	serve_notify_ready();                         /* `systemctl start` must not wait for the operator */
	for (int64_t last = 0;; clock_sleep_ms(WAITING_POLL_MS)) {
		auto_arena once = ARENA_INIT;
		struct join_heard heard = { 0 };

		if (!checked && (checked = serve_check_join(s, e)) < 0)
			return -1;
		call->request.now.ns = clock_wall_ns();
		if (run_child(&once, call, uid, &heard, e))
			return -1;
		if (heard.code == 0 || heard.code == EPERM) {
			rec_copy(a, join_heard_fields, out, &heard);
			return 0;
		}
		if (heard.code != EINPROGRESS && heard.code != last)
			fprintf(stderr, "triton serve: warning: %.*s; trying again\n", STR_ARG(str_head(heard.problem, 400)));
		last = heard.code;
		if (heard.code == EINPROGRESS && !shown) {
			printf("waiting to be accepted; an operator runs: triton node accept %.*s\n", STR_ARG(code));
			fflush(stdout);
			shown = true;
		}
	}
}

/* Whom to call, and whom to trust there. */
static int call_begin(struct arena *a, const struct serve_options *o, struct join_call *call, struct err *e)
{
	struct token t = { .authority = str_of(o->authority) };
	char host[256];

	if ((o->token && token_parse(a, str_of(o->token), &t, e)) || host_port_resolve("--join", o->join, host, &call->port, e))
		return -1;
	if (o->authority && !str_is(t.authority, o->authority))
		return err_set(e, EINVAL, "--token and --authority are of different data centers");
	call->host = arena_str(a, str_of(host));
	call->authority = t.authority;
	call->request.token = t.secret;
	return 0;
}

int join_probe(struct arena *a, const struct serve_options *o, struct probe_request *q, struct str source, struct probe_answer *out, struct err *e)
{
	struct join_call call = { .source = source };
	struct join_heard heard = { 0 };

	if (call_begin(a, o, &call, e))
		return -1;
	q->dialled = arena_printf(a, "%.*s:%lld", STR_ARG(call.host), (long long)call.port);
	call.probe = *q;
	if (run_child(a, &call, o->uid_base + UID_PULL, &heard, e))
		return -1;
	*out = heard.probe;
	return heard.problem.n ? err_set(e, (int)heard.code, "%.*s", STR_ARG(str_head(heard.problem, 400))) : 0;
}

int join(struct serve *s, struct str machine, struct str address, struct err *e)
{
	struct arena *a = &s->arena;
	const struct serve_options *o = &s->o;
	struct datadir *d = &s->data;
	struct str name = o->name ? str_of(o->name) : node_name_of_host(a, machine);
	struct join_call call = { .request = { .protocol = PEER_PROTOCOL, .id = d->node_id, .name = name, .named = o->name, .address = address,
		.version = str_of(triton_version), .point = hex_encode(a, d->node_key.pub.q), .records = triton_records } };
	struct join_heard heard = { 0 };
	int64_t uid = o->uid_base + UID_PULL;

	if (call_begin(a, o, &call, e))
		return -1;
	if (o->token && serve_check_join(s, e) < 0)
		return err_wrap(e, "cannot join");
	call.request.now.ns = clock_wall_ns();
	call.request.can_encrypt = tunnel_probe(address, &(struct err){ 0 }) == 0;
	call.request.system_image = access(arena_printf(a, "%s/" SYSTEM_SOCKET, o->run_dir).p, F_OK) == 0;
	if (o->token ? run_child(a, &call, uid, &heard, e) : wait_for_accept(s, &call, uid, join_code(a, d->node_key_hash), &heard, e))
		return err_wrap(e, "cannot join");
	if (heard.problem.n)
		return err_set(e, EPERM, "cannot join: %.*s", STR_ARG(str_head(heard.problem, 400)));
	if (adopt(a, d, &heard.answer, e))
		return err_wrap(e, "cannot join");
	if (heard.answer.name.n)
		printf("joined data center %.*s as node %.*s%s\n", STR_ARG(heard.answer.datacenter), STR_ARG(heard.answer.name),
		       d->worker ? ", a worker" : "");
	return 0;
}
