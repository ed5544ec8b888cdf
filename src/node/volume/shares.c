#include "node/volume/shares.h"

#include "base/log.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "model/container/reach.h"
#include "model/keys.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/volume_restore.h"
#include "node/volume/transfer.h"
#include "os/path.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

#define START_POLL_MS 50

static int volume_get(struct view_txn *t, struct arena *a, struct str account, struct str name,
                      struct volume *v, struct err *e)
{
	struct str key = key_make(a, KEY_VOLUME, account, name);

	return view_get(t, a, key, volume_fields, v, e) < 0 ? -1 : 0;
}

static int home_check(struct node_role *n, struct view_txn *t, struct str name, struct str home,
                      struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct node node = { 0 };

	if (str_eq(home, n->id))
		return 0;
	if (!home.n)
		return err_set(e, ENOENT,
		               "volume %.*s was removed with its node; restore it from a snapshot, "
		               "or create the container again",
		               STR_ARG(name));
	if (view_get(t, &a, key_make(&a, KEY_NODE, home), node_fields, &node, e) < 0)
		return -1;
	if (str_is(node.state, "lost"))
		return err_set(e, EAGAIN, "volume %.*s is on node %.*s, which is lost",
		               STR_ARG(name), STR_ARG(node.name));
	return 0;
}

int shares_check(struct node_role *n, struct view_txn *t, const struct container *c, struct err *e)
{
	for (const struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++) {
		auto_arena a = ARENA_INIT;
		struct volume v = { 0 };

		if (str_is(m->type, "volume") && !volume_type_of(&m->options).n &&
		    (volume_get(t, &a, c->account, m->name, &v, e) ||
		     home_check(n, t, m->name, v.node, e)))
			return -1;
	}
	return 0;
}

int shares_spec(struct node_role *n, struct view_txn *t, struct arena *a, const struct container *c,
                struct runtime_spec *s, struct err *e)
{
	for (struct runtime_mount *m = s->mounts.v; m < s->mounts.v + s->mounts.n; m++) {
		struct share_call call = { .container = c->id };
		struct volume v = { 0 };

		if (m->kind != MOUNT_VOLUME ||
		    !str_cut(m->source, '/', &call.account, &call.volume))
			continue;
		if (volume_get(t, a, call.account, call.volume, &v, e))
			return -1;
		if (m->created_ns) /* it may have been restored since the container was created */
			m->created_ns = v.created.ns;
		if (volume_has_two_copies(&v.options)) /* its file system has that size */
			m->tmpfs_size = 0;
		if (str_eq(v.node, n->id))
			continue;
		call.created_ns = v.created.ns;
		rand_bytes(&call.mount, sizeof call.mount);
		m->kind = MOUNT_SERVED;
		m->data = rec_encode_arena(a, share_call_fields, &call);
	}
	return 0;
}

/* --- sessions --- */

static struct {
	struct loop_watch watch;
	struct loop_timer review;
	struct node_role *n;
} listener;

struct grant {
	struct container user;
	struct volume volume;
	struct node home;
	bool writable;
};

/* What a client gets is read from the state, on both nodes. ESTALE: nothing. */
static int grant_of(struct view_txn *t, struct arena *a, const struct share_call *q,
                    struct grant *g, struct err *e)
{
	struct str key = key_make(a, KEY_CONTAINER, q->account, q->container);
	struct volume *v = &g->volume;
	bool mounted = false;

	if (!listener.n->settled)
		return err_set(e, EAGAIN, "the node is starting");
	if (view_get(t, a, key, container_fields, &g->user, e) < 0 ||
	    volume_get(t, a, q->account, q->volume, v, e))
		return -1;
	for (size_t i = 0; i < g->user.mounts.n; i++) {
		const struct mount_point *m = &g->user.mounts.v[i];

		if (str_is(m->type, "volume") && str_eq(m->name, q->volume) &&
		    (!m->subpath.n || mount_is_shared(m, v->driver))) {
			mounted = v->node.n > 0;
			g->writable |= m->rw;
		}
	}
	if (!mounted || v->created.ns != q->created_ns || volume_type_of(&v->options).n)
		return err_set(e, ESTALE, "the container has no such volume");
	if (q->node.n && !str_eq(q->node, g->user.node))
		return err_set(e, ESTALE, "the container is on another node");
	key = key_make(a, KEY_NODE, v->node);
	return view_get(t, a, key, node_fields, &g->home, e) < 0 ? -1 : 0;
}

struct review {
	struct view_txn *t;
	const struct volume *only; /* or NULL */
};

static bool is_revoked(const struct share_call *q, const void *ctx)
{
	const struct review *r = ctx;
	auto_arena a = ARENA_INIT;
	struct grant g = { 0 };
	struct err e;

	if (r->only && !(str_eq(q->account, r->only->account) && str_eq(q->volume, r->only->name)))
		return false;
	if (grant_of(r->t, &a, q, &g, &e))
		return e.code == ESTALE;
	return !str_eq(g.volume.node, listener.n->id);
}

/* Before a volume gets a new user, which may replace one that was abandoned. True: that is done. */
static bool fence(struct node_role *n, struct view_txn *t, const struct volume *v)
{
	return share_servers_kill(&n->rt, is_revoked, &(struct review){ t, v }, &(size_t){ 0 });
}

bool shares_start_waits(struct local *l, struct view_txn *t)
{
	struct node_role *n = l->n;
	bool waits = false;

	for (size_t i = 0; !waits && i < l->rec.mounts.n; i++) {
		const struct mount_point *m = &l->rec.mounts.v[i];
		auto_arena a = ARENA_INIT;
		struct volume v = { 0 };

		if (str_is(m->type, "volume"))
			volume_get(t, &a, l->account, m->name, &v, NULL);
		waits = str_is(v.hold, HOLD_MOVE);
		if (!waits && str_eq(v.node, n->id))
			waits = share_in_grace(n, t, &v) || !fence(n, t, &v);
	}
	if (waits)
		loop_after(&n->loop, &l->start_timer, START_POLL_MS);
	return waits;
}

/* A container that was removed while its node is lost may still be running there. */
static void review_servers(struct loop_timer *t)
{
	auto_view now = { 0 };
	size_t seen = 1;

	if (view_begin(listener.n->view, &now, NULL) == 0)
		share_servers_kill(&listener.n->rt, is_revoked, &(struct review){ &now, NULL },
		                   &seen);
	if (seen)
		loop_after(&listener.n->loop, t, SHARE_REVIEW_MS);
}

static bool is_moving(const struct share_call *q, const void *migration)
{
	const struct migration *m = migration;

	return str_eq(q->account, m->account) && pairs_get(&m->volumes, q->volume);
}

int shares_list(struct node_role *n, struct view_txn *t, struct arena *a, const struct migration *m,
                struct served_mounts *out, struct err *e)
{
	for (size_t i = 0; i < m->volumes.n; i++) {
		struct volume v = { 0 };

		if (volume_get(t, a, m->account, m->volumes.v[i].key, &v, e))
			return -1;
		if (share_in_grace(n, t, &v))
			return err_set(e, EINPROGRESS, "the users of volume %.*s are resuming",
			               STR_ARG(v.name));
	}
	share_servers_list(&n->rt, is_moving, m, a, out);
	return 0;
}

bool shares_stop(struct node_role *n, const struct migration *m)
{
	return m->handover ? share_servers_pause(&n->rt, is_moving, m, false)
	                   : share_servers_kill(&n->rt, is_moving, m, &(size_t){ 0 });
}

/* `checkpoint` gets the session's, if it has one. */
static int admit(struct node_role *n, struct arena *a, const struct share_call *q, struct grant *g,
                 int *checkpoint, struct err *e)
{
	auto_view t = { 0 };

	if (shares_are_parked())
		return err_set(e, EINPROGRESS, "the volume's node is shutting down");
	if (view_begin(n->view, &t, e))
		return -1;
	/* The other node agreed, so this one may be behind. */
	if (grant_of(&t, a, q, g, e) || !str_eq(g->volume.node, n->id))
		return err_set(e, EAGAIN, "the volume's node is not ready to serve it");
	if (!fence(n, &t, &g->volume))
		return err_set(e, EAGAIN, "the server of a removed container has not ended yet");
	if (share_in_grace(n, &t, &g->volume) &&
	    (*checkpoint = share_checkpoint_open(&n->rt, q)) < 0)
		return err_set(e, EBUSY, "the volume's other users are resuming");
	return 0;
}

static int serve(struct node_role *n, struct arena *a, const struct share_call *q, int stream,
                 struct err *e)
{
	const struct volume_call volume = { q->account, q->volume };
	auto_fd files = -1, checkpoint = -1;
	struct grant g = { 0 };

	if (stream < 0 || q->keys.n != sizeof(struct share_keys))
		return err_set(e, EINVAL, "a volume's session needs a connection and keys");
	if (admit(n, a, q, &g, &checkpoint, e) || (files = node_volume_open(n, a, &volume, e)) < 0)
		return -1;
	if (!listener.review.slot)
		loop_after(&n->loop, &listener.review, SHARE_REVIEW_MS);
	return share_server_start(&n->rt, q, g.writable,
	                          (struct share_fds){ files, stream, -1, checkpoint }, e);
}

int op_share(struct ipc_req *r, void *in, struct err *e)
{
	auto_fd stream = ipc_msg_take(r->msg, 0);

	return serve(r->ctx, r->arena, in, stream, e);
}

/* --- dialling --- */

/* The volume has moved to this node under a mount. */
static int serve_here(struct ipc_req *r, const struct share_call *q, struct err *e)
{
	auto_fd ours = -1, theirs = -1;

	if (fd_socket_pair(SOCK_STREAM, &ours, &theirs, e) ||
	    serve(listener.n, r->arena, q, ours, e))
		return -1;
	return ipc_reply(r, NULL, NULL, &theirs, 1);
}

static void on_dialled(void *token, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	auto_fd stream = m ? ipc_msg_take(m, 0) : -1;

	(void)a;
	if (m) {
		ipc_token_reply(token, NULL, NULL, &stream, stream >= 0);
		return;
	}
	if (e->code != EBUSY && e->code != EINPROGRESS)
		log_warn("a volume of another node cannot be reached", L("error", str_of(e->msg)));
	ipc_token_fail(token, e);
}

static void on_dialled_in_shutdown(void *token, struct arena *a, struct ipc_msg *m,
                                   const struct err *e)
{
	(void)e;
	on_dialled(token, a, m,
	           &(struct err){ .code = EINPROGRESS, .msg = "its node is shutting down" });
}

/* A process cannot end while it waits to close a file. */
static bool is_being_killed(const struct node_role *n, const struct container *c)
{
	const struct local *l = map_get(&n->locals, c->id);

	if (!l || l->phase == IDLE)
		return false;
	return l->kill_sent || c->want == WANT_REMOVED ||
	       (c->stopped_by_user && c->kill_signal == SIGKILL);
}

/* The error's code tells the client how long to wait (share_dial_fn). */
static int check_dial(const struct node_role *n, const struct grant *g, struct err *e)
{
	if (is_being_killed(n, &g->user) || str_is(g->volume.hold, HOLD_REPLACE))
		return err_set(e, ESTALE, "the container is being stopped");
	if (str_is(g->home.state, "lost") && !str_eq(g->volume.node, n->id))
		return err_set(e, g->home.shutdown ? EINPROGRESS : EHOSTDOWN, "its node is down");
	if (str_is(g->volume.hold, HOLD_MOVE) && !g->user.held)
		return err_set(e, EBUSY, "the volume is moving");
	return 0;
}

static int op_dial(struct ipc_req *r, void *in, struct err *e)
{
	struct remote_call call = { .op = OP_SHARE };
	struct node_role *n = listener.n;
	struct share_call *q = in;
	struct grant g = { 0 };
	auto_view t = { 0 };

	q->node = n->id;
	if (share_client_check(&n->rt, (pid_t)(intptr_t)r->ctx, q, e))
		return -1;
	if (view_begin(n->view, &t, e) || grant_of(&t, r->arena, q, &g, e))
		return -1;
	view_end(&t);
	if (!q->keys.n)
		return 0;
	if (check_dial(n, &g, e))
		return -1;
	if (str_eq(g.volume.node, n->id))
		return serve_here(r, q, e);
	if (!n->peer)
		return err_set(e, EAGAIN, "the peer role is restarting");
	call.node = g.volume.node;
	call.body = rec_encode_arena(r->arena, share_call_fields, q);
	ipc_chan_request(n->peer, OP_REMOTE, remote_call_fields, &call, NULL, 0, SHARE_DIAL_MS,
	                 g.home.shutdown ? on_dialled_in_shutdown : on_dialled, ipc_defer(r));
	return 0;
}

static void on_client(struct loop_watch *w, uint32_t events)
{
	static const struct ipc_op ops[] = {
		{ OP_SHARE, ROLE_NODE, share_call_fields, sizeof(struct share_call), op_dial },
		{ 0 },
	};
	static const struct ipc_chan_fns quiet;
	struct err e;

	(void)events;
	for (int fd; (fd = accept4(w->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK)) >= 0;) {
		struct ucred peer = { 0 };

		getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof peer });
		ipc_chan_new(&listener.n->loop, fd, ROLE_NODE, ops, &quiet,
		             (void *)(intptr_t)peer.pid, &e);
	}
}

/* The outer directory keeps the machine's users away; clients have the inner one as their root. */
int shares_listen(struct node_role *n, struct err *e)
{
	auto_fd dir = path_mkdirs(n->rt.run, SHARES_DIR, 0700, e);
	auto_fd fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	if (dir < 0)
		return -1;
	unlinkat(dir, SHARES_SOCKET, 0);
	snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/" SHARES_SOCKET, dir);
	if (fd < 0 || bind(fd, (struct sockaddr *)&address, sizeof address) ||
	    fchmodat(dir, SHARES_SOCKET, 0666, 0) || fchmodat(dir, ".", 0711, 0) ||
	    listen(fd, SOMAXCONN))
		return err_sys(e, "listen on " SHARES_DIR "/" SHARES_SOCKET);
	listener.n = n;
	listener.review.fire = review_servers;
	loop_after(&n->loop, &listener.review, 0);
	listener.watch = (struct loop_watch){ .fd = fd_take(&fd), .ready = on_client };
	return loop_add(&n->loop, &listener.watch, EPOLLIN | EPOLLET, e);
}
