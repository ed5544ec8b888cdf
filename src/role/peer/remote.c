/* Operations on containers of other nodes. The api role asks its own peer role exactly what it would ask the node role; the two
 * peer roles carry the request, the answer and the bytes of every descriptor that goes with them (http/relay.h). */
#include "role/peer/peer.h"

#include "base/budget.h"
#include "base/clock.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "http/relay.h"
#include "model/keys.h"
#include "model/node/group.h"
#include "model/node/node_kind.h"
#include "store/node/worker.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

enum { CALL = RELAY_MESSAGE, ANSWER, FAIL };

#define CATCH_UP_MS 2000
#define ON_ITS_WAY_MS 10
#define RECHECK_MS  1000
#define PATIENCE_MS 300000                            /* with busy sources of an image */

/* `kinds`: one character for each descriptor, as relay_kind() names them on the side that has them. `seen`: the revision that the
 * request was made at; the other node may be some milliseconds behind, and not know the container yet. `owner`: remote_call's.
 * `can_wait`: for its turn (role/peer/seeding.c). */
struct call_message { int64_t op, timeout_ms; struct str body, kinds; int64_t seen; struct str owner; bool can_wait; };
static const struct field call_message_fields[] = {
	FIELD(1, call_message, op,         "op",         0),
	FIELD(2, call_message, timeout_ms, "timeout_ms", 0),
	FIELD(3, call_message, body,       "body",       0),
	FIELD(4, call_message, kinds,      "kinds",      0),
	FIELD(5, call_message, seen,       "seen",       0),
	FIELD(6, call_message, owner,      "owner",      0),
	FIELD(7, call_message, can_wait,   "can_wait",   0),
	FIELD_END
};

/* Descriptors on this side in place of the other's: one end of each pair goes into the relay, the other is handed on. */
static int stand_ins(struct relay *r, struct str kinds, int *fds, struct err *e)
{
	int pair[2];

	if (kinds.n > IPC_FDS_MAX)
		return err_set(e, EBADMSG, "%zu descriptors", kinds.n);
	for (size_t i = 0; i < kinds.n; i++) {
		if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
			return err_sys(e, "make a socket pair");
		fds[i] = pair[1];
		if (relay_add(r, pair[0], relay_mirror(kinds.p[i]), e))
			return -1;
	}
	return 0;
}

static void close_all(int *fds, size_t n)
{
	for (size_t i = 0; i < n; i++)
		fd_close(&fds[i]);
}

static int64_t seen_here(struct peer *p)
{
	auto_view t = { 0 };
	struct err ignored;

	return view_begin(p->view, &t, &ignored) ? 0 : view_revision(&t);
}

/* These are about the machine, so the answer need not wait for the state. A node that is behind must not pass for one that is down. */
static bool reads_state(int64_t op)
{
	return op != OP_NODE_INFO && op != OP_WAITING;
}

/* The operation keeps half of its time: what it needs may have arrived long ago. */
static void catch_up(struct peer *p, int64_t seen, int64_t timeout_ms)
{
	auto_arena a = ARENA_INIT;

	if (seen_here(p) >= seen || (!p->worker && view_wait(p->view, seen, ON_ITS_WAY_MS)))
		return;
	/* Entries wait for the next batch, and a worker's mostly do, unless a read asks for them (replica/feed.c). Its answer is not needed. */
	ipc_call(p->state, &a, &(struct ipc_call){ .op = OP_FRESH, .timeout_ms = ON_ITS_WAY_MS }, &(struct err){ 0 });
	view_wait(p->view, seen, timeout_ms > 0 && timeout_ms / 2 < CATCH_UP_MS ? (int)(timeout_ms / 2) : CATCH_UP_MS);
}

/* --- the side that asks --------------------------------------------------------------------------------- */

struct asking {
	struct peer    *peer;
	struct ipc_client *client;                    /* who asked us */
	struct arena    a;
	struct remote_call call;                      /* node "": any that can */
	uint16_t        op;                           /* of the request, and its id */
	uint64_t        id;
	int             fds[IPC_FDS_MAX];
	size_t          nfds;
	bool            answered, failed;
	bool            can_wait;                     /* a source may say that it is busy */
	struct err      why;                          /* failed: what the other node's role said */
};

static void answer_failed(struct asking *k, const struct err *why)
{
	struct err ignored;

	if (!k->answered)
		ipc_client_reply(k->client, k->op, k->id, why, NULL, NULL, NULL, 0, &ignored);
	k->answered = true;
}

static int on_answer(void *ctx, struct relay *r, int type, struct str body, struct err *e)
{
	struct asking *k = ctx;
	struct call_message m = { 0 };
	int fds[IPC_FDS_MAX];
	struct err why;
	bool witness;

	if (k->answered)
		return err_set(e, EBADMSG, "a second answer");
	relay_finish(r);
	if (type == FAIL) {
		ipc_err_decode(body, &k->why);
		k->failed = true;
		return 0;
	}
	memset(fds, -1, sizeof fds);
	if (type != ANSWER || rec_decode(&k->a, body, call_message_fields, &m, e) || stand_ins(r, m.kinds, fds, e)) {
		close_all(fds, IPC_FDS_MAX);
		return -1;
	}
	witness = k->call.witness && m.kinds.n == 1;
	k->answered = !witness || (fds[1] = relay_witness(r, e)) >= 0;
	if (k->answered)
		ipc_client_reply(k->client, k->op, k->id, NULL, NULL, &m.body, fds, m.kinds.n + witness, &why);
	close_all(fds, m.kinds.n);
	return k->answered ? 0 : -1;
}

static int ask(struct asking *k, const struct member *to, struct err *e)
{
	struct call_message m = { k->call.op, k->call.timeout_ms, k->call.body, STR_NONE, reads_state(k->call.op) ? seen_here(k->peer) : 0,
		k->call.owner, k->can_wait };
	char kinds[IPC_FDS_MAX];
	struct str ahead = STR_NONE;
	struct conn *conn = peer_dial(k->peer, &k->a, to, "/call", &ahead, e);
	struct relay *r;
	int rc = 0;

	if (!conn)
		return -1;
	r = relay_new(conn, ahead, -1, on_answer, NULL, k);
	for (size_t i = 0; i < k->nfds; i++)
		kinds[i] = relay_kind(k->fds[i]);
	m.kinds = str_make(kinds, k->nfds);
	relay_send(r, CALL, rec_encode_arena(&k->a, call_message_fields, &m));
	for (size_t i = 0; i < k->nfds && rc == 0; i++)
		rc = relay_add(r, fd_take(&k->fds[i]), kinds[i], e);
	budget_begin(k->call.owner);
	if (rc == 0)
		rc = relay_run(r, e);
	budget_end();
	relay_free(r);
	if (rc == 0 && k->failed) {
		*e = k->why;
		k->failed = false;
		return -1;
	}
	return rc;
}

static int ask_share(struct asking *k, const struct member *to, struct err *e)
{
	auto_fd fd = peer_share_dial(k->peer, &k->a, to, k->call.body, e);

	return fd < 0 ? -1 : ipc_client_reply(k->client, k->op, k->id, NULL, NULL, NULL, &fd, 1, e);
}

enum source { SOURCE_HOLDER, SOURCE_OTHER, SOURCE_LOST, SOURCES }; /* in the order of asking: a dead node costs seconds */

static enum source source_kind(struct asking *k, struct str node)
{
	auto_view t = { 0 };
	auto_arena a = ARENA_INIT;
	struct save_call call = { 0 };
	struct node n = { 0 };
	struct account owner = { 0 };
	struct str ignored;
	struct err e;

	if (view_begin(k->peer->view, &t, &e) || view_get(&t, &a, key_make(&a, "d", node, STR_NONE, STR_NONE), node_fields, &n, &e) != 1)
		return SOURCE_LOST;
	if (k->call.op != OP_SAVE && !node_is_manager(&n))
		return SOURCES;
	if (str_is(n.state, "lost"))
		return SOURCE_LOST;
	if (k->call.op != OP_SAVE || rec_decode(&a, k->call.body, save_call_fields, &call, &e) || !call.refs.n)
		return SOURCE_OTHER;
	if (view_get(&t, &a, key_make(&a, KEY_ACCOUNT, call.account), account_fields, &owner, &e) == 1 && !owner.operator_ && !node_knows(&n, &owner))
		return SOURCES;
	return view_get_raw(&t, &a, key_make(&a, "H", node, call.account, call.refs.v[0]), &ignored, &e) == 1 ? SOURCE_HOLDER : SOURCE_OTHER;
}

static void shuffle(struct member *v, size_t n)
{
	for (; n > 1; n--) {
		struct member *drawn = &v[rand_u64() % n], last = v[n - 1];

		v[n - 1] = *drawn;
		*drawn = last;
	}
}

static bool was_put_off(const struct asking *k, const struct err *e)
{
	return k->can_wait && !k->answered && e->code == EBUSY;
}

/* Any node may have an image. All else that has no addressee is for a manager. */
static int ask_each(struct asking *k, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct member *v;
	enum source *kinds;
	size_t n;
	int rc = k->call.op == OP_SAVE ? err_set(e, ENODATA, "no other node has it") : err_set(e, EAGAIN, "no manager is known");

	if (members_list(k->peer, &a, &v, &n, e))
		return -1;
	if (k->call.op == OP_SAVE)
		shuffle(v, n);
	kinds = arena_new_n(&a, enum source, n);
	for (size_t i = 0; i < n; i++)
		kinds[i] = source_kind(k, v[i].id);
	for (enum source kind = 0; kind < SOURCES; kind++)
		for (size_t i = 0; i < n && rc && !k->answered && !was_put_off(k, e); i++)
			if (kinds[i] == kind && v[i].address.n && !str_eq(v[i].id, k->peer->node_id))
				rc = ask(k, &v[i], e);
	return rc;
}

/* After a busy source, more nodes may have the image. */
static int ask_any(struct asking *k, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + PATIENCE_MS;
	int rc;

	do {
		k->can_wait = k->op == OP_FETCH && clock_mono_ms() < until_ms;
		rc = ask_each(k, e);
	} while (rc && was_put_off(k, e));
	return rc;
}

static void *asking_run(void *arg)
{
	struct asking *k = arg;
	struct member to;
	struct err e = { 0 };
	int rc = !k->call.node.n ? ask_any(k, &e) : member_find(k->peer, &k->a, k->call.node, 0, &to, &e) ? -1 :
	         k->call.op == OP_SHARE ? ask_share(k, &to, &e) : ask(k, &to, &e);

	if (rc) {
		if (e.code == ECONNREFUSED || e.code == ETIMEDOUT || e.code == EHOSTUNREACH || e.code == ECONNRESET)
			e.code = EAGAIN;              /* the node may come back */
		answer_failed(k, &e);
	}
	close_all(k->fds, k->nfds);
	arena_release(&k->a);
	free(k);
	return NULL;
}

static struct asking *asking_new(struct peer *p, struct ipc_client *client, const struct ipc_msg *m)
{
	struct asking *k = calloc(1, sizeof *k);

	if (!k)
		abort();
	k->peer = p;
	k->client = client;
	k->op = m->op;
	k->id = m->id;
	return k;
}

static void asking_begin(struct asking *k, struct err *e)
{
	if (!e->code && peer_thread(asking_run, k, e) == 0)
		return;
	answer_failed(k, e);
	close_all(k->fds, k->nfds);
	arena_release(&k->a);
	free(k);
}

void peer_remote(struct peer *p, struct ipc_client *from, struct ipc_msg *m)
{
	struct asking *k = asking_new(p, from, m);
	struct err e = { 0 };

	if (rec_decode(&k->a, m->body, remote_call_fields, &k->call, &e) == 0) {
		k->call.node = arena_str(&k->a, k->call.node);
		k->call.body = arena_str(&k->a, k->call.body);
		k->call.owner = arena_str(&k->a, k->call.owner);
		for (; k->nfds < m->nfds; k->nfds++)
			k->fds[k->nfds] = ipc_msg_take(m, k->nfds);
	}
	asking_begin(k, &e);
}

void peer_fetch(struct peer *p, struct ipc_msg *m)
{
	struct asking *k = asking_new(p, p->node, m);
	struct err e = { 0 };

	k->call = (struct remote_call){ .op = OP_SAVE, .body = arena_str(&k->a, m->body), .timeout_ms = 30000 };
	asking_begin(k, &e);
}

/* --- the side that does --------------------------------------------------------------------------------- */

/* Shared by the relay's thread and the one that waits for the node role; the last one frees it. */
struct doing {
	struct peer       *peer;
	pthread_mutex_t    lock;
	int                users;
	int                bell;                      /* eventfd: the node role has answered */
	struct arena       a;                         /* the waiting thread's */
	struct call_message in;
	int                fds[IPC_FDS_MAX], out[IPC_FDS_MAX];
	size_t             nfds, nout;
	bool               started, failed, seeding;
	struct str         worker;                    /* its id, if one asks */
	int                socket;                    /* then a copy of the connection's */
	struct str         body;
	struct err         err;
};

static void doing_put(struct doing *d)
{
	bool last;

	pthread_mutex_lock(&d->lock);
	last = --d->users == 0;
	pthread_mutex_unlock(&d->lock);
	if (!last)
		return;
	if (d->seeding)
		peer_seeding_end(d->in.body);
	close_all(d->fds, d->nfds);
	close_all(d->out, d->nout);
	fd_close(&d->bell);
	fd_close(&d->socket);
	arena_release(&d->a);
	pthread_mutex_destroy(&d->lock);
	free(d);
}

int peer_permits(struct peer *p, struct str worker, int64_t op, struct str body, int64_t seen, struct err *e)
{
	auto_view t = { 0 };
	auto_arena a = ARENA_INIT;
	struct str record;

	if (view_begin(p->view, &t, e))
		return -1;
	if (view_get_raw(&t, &a, key_make(&a, "d", worker, STR_NONE, STR_NONE), &record, e) != 1)
		return err_set(e, EPERM, "this node was removed from the data center");
	if (worker_request_check(&t, &(struct worker_request){ worker, p->node_id, op, body }, e) == 0)
		return 0;
	if (view_revision(&t) < seen)
		e->code = EAGAIN;
	return -1;
}

/* A Docker socket acts as the account for as long as it is open: it ends when its container leaves the worker, or the worker is removed. */
static void keep_checking(struct doing *d)
{
	struct err e;

	for (bool open = true; open; clock_sleep_ms(RECHECK_MS)) {
		pthread_mutex_lock(&d->lock);
		open = d->users > 1;
		pthread_mutex_unlock(&d->lock);
		if (open && peer_permits(d->peer, d->worker, d->in.op, d->in.body, 0, &e))
			shutdown(d->socket, SHUT_RDWR);
	}
}

static struct ipc_client *role_for(struct peer *p, int op)
{
	return op == OP_BLOB_SESSION ? p->blob : op == OP_GUEST_DOCKER ? p->api : p->node;
}

static void *doing_run(void *arg)
{
	struct doing *d = arg;
	struct ipc_call c = { .op = (uint16_t)d->in.op, .in_body = d->in.body, .fds = d->fds, .nfds = d->nfds, .out_body = &d->body,
		.out_fds = d->out, .out_fds_max = IPC_FDS_MAX, .timeout_ms = (int)d->in.timeout_ms };

	catch_up(d->peer, d->in.seen, d->in.timeout_ms);
	if (d->worker.n && peer_permits(d->peer, d->worker, d->in.op, d->in.body, d->in.seen, &d->err))
		d->failed = true;
	else if (d->in.can_wait && !(d->seeding = peer_seeding_begin(d->in.body, &d->err) == 0))
		d->failed = true;
	else if (c.op == OP_WAITING)
		d->body = peer_waiting_report(d->peer, &d->a);
	else
		d->failed = ipc_call(role_for(d->peer, c.op), &d->a, &c, &d->err) != 0;
	d->nout = d->failed ? 0 : c.out_nfds;
	close_all(d->fds, d->nfds);                   /* the node role has them: their end must be seen here */
	eventfd_write(d->bell, 1);
	if (d->worker.n && c.op == OP_GUEST_DOCKER && !d->failed)
		keep_checking(d);
	doing_put(d);
	return NULL;
}

static int on_call(void *ctx, struct relay *r, int type, struct str body, struct err *e)
{
	struct doing *d = ctx;

	if (type != CALL || d->started)
		return err_set(e, EBADMSG, "a message of type %d", type);
	d->started = true;
	if (rec_decode(&d->a, body, call_message_fields, &d->in, e))
		return -1;
	if (d->in.op < 0 || d->in.op > UINT16_MAX || d->in.timeout_ms < -1 || d->in.timeout_ms > INT32_MAX)
		return err_set(e, EBADMSG, "an operation out of range");
	budget_begin(d->in.owner);                    /* until the request ends */
	d->in.body = arena_str(&d->a, d->in.body);
	d->nfds = d->in.kinds.n < IPC_FDS_MAX ? d->in.kinds.n : IPC_FDS_MAX;
	if (stand_ins(r, d->in.kinds, d->fds, e))
		return -1;
	d->users++;
	if (peer_thread(doing_run, d, e)) {
		d->users--;
		return -1;
	}
	return 0;
}

static void on_done(void *ctx, struct relay *r)
{
	struct doing *d = ctx;
	auto_arena a = ARENA_INIT;
	char kinds[IPC_FDS_MAX];
	struct call_message m = { .kinds = str_make(kinds, d->nout), .body = d->body };
	struct err ignored;
	uint64_t n;

	if (read(d->bell, &n, sizeof n) != sizeof n)
		return;
	relay_finish(r);
	if (d->failed) {
		relay_send(r, FAIL, ipc_err_encode(&a, &d->err));
		return;
	}
	for (size_t i = 0; i < d->nout; i++)
		kinds[i] = relay_kind(d->out[i]);
	relay_send(r, ANSWER, rec_encode_arena(&a, call_message_fields, &m));
	for (size_t i = 0; i < d->nout; i++)
		relay_add(r, fd_take(&d->out[i]), kinds[i], &ignored);
}

int peer_call(struct req *r, struct err *e)
{
	struct doing *d = calloc(1, sizeof *d);
	struct conn *conn;
	struct str ahead;

	if (!d)
		abort();
	pthread_mutex_init(&d->lock, NULL);
	d->peer = r->listener->ctx;
	d->users = 1;
	memset(d->fds, -1, sizeof d->fds);
	memset(d->out, -1, sizeof d->out);
	d->bell = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	d->socket = -1;
	if (peer_asker_is_worker(r)) {
		d->worker = arena_str(&d->a, ((const struct member *)r->principal)->id);
		d->socket = fcntl(r->conn->fd, F_DUPFD_CLOEXEC, 0);
	}
	if (d->bell < 0 || (d->worker.n && d->socket < 0) || !(conn = reply_take(r, "application/octet-stream", &ahead, e))) {
		if (d->bell < 0 || (d->worker.n && d->socket < 0))
			err_sys(e, "make a descriptor");
		doing_put(d);
		return -1;
	}
	struct relay *relay = relay_new(conn, ahead, d->bell, on_call, on_done, d);

	if (relay_run(relay, e) && e->code != ECONNRESET)
		log_failed("an operation for another node ended early", e, L("op", d->in.op));
	relay_free(relay);
	shutdown(d->socket, SHUT_RDWR);               /* the copy must not keep it open */
	doing_put(d);
	return 0;
}
