/* See shares.h. */
#include "node/shares.h"

#include "base/log.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "model/mirror.h"
#include "model/reach.h"
#include "node/sync.h"
#include "os/path.h"
#include "volume/share/share.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

static int volume_get(struct view_txn *t, struct arena *a, struct str account, struct str name,
                      struct volume *v, struct err *e)
{
	struct str key = key_make(a, "v", account, name, STR_NONE);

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
	if (view_get(t, &a, key_make(&a, "d", home, STR_NONE, STR_NONE), node_fields, &node, e) < 0)
		return -1;
	if (str_is(node.state, "lost"))
		return err_set(e, EAGAIN, "volume %.*s is on node %.*s, which is lost",
		               STR_ARG(name), STR_ARG(node.name));
	return 0;
}

int shares_check(struct node_role *n, struct view_txn *t, const struct container *c, struct err *e)
{
	for (size_t i = 0; i < c->mounts.n; i++) {
		const struct mount_point *m = &c->mounts.v[i];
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
	for (size_t i = 0; i < s->mounts.n; i++) {
		struct runtime_mount *m = &s->mounts.v[i];
		struct share_call call = { .container = c->id };
		struct volume v = { 0 };

		if (m->kind != MOUNT_VOLUME ||
		    !str_cut(m->source, '/', &call.account, &call.volume))
			continue;
		if (volume_get(t, a, call.account, call.volume, &v, e))
			return -1;
		if (m->created_ns) /* it may have been restored since the container was created */
			m->created_ns = v.created.ns;
		if (str_is(v.driver, DRIVER_SHARED) && !n->rt.quotas) /* like a package's disk */
			m->tmpfs_size = 0;
		if (volume_is_mirrored(&v.options)) /* its file system has that size */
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
	struct str home, user; /* nodes */
	bool writable;
};

/* What a client gets is read from the state, on both nodes. ESTALE: nothing. */
static int grant_of(struct node_role *n, struct arena *a, const struct share_call *q,
                    struct grant *g, struct err *e)
{
	struct str key = key_make(a, "c", q->account, q->container, STR_NONE);
	struct container c = { 0 };
	struct volume v = { 0 };
	auto_view t = { 0 };

	if (!n->settled)
		return err_set(e, EAGAIN, "the node is starting");
	if (view_begin(n->view, &t, e) || view_get(&t, a, key, container_fields, &c, e) < 0 ||
	    volume_get(&t, a, q->account, q->volume, &v, e))
		return -1;
	for (size_t i = 0; i < c.mounts.n; i++) {
		const struct mount_point *m = &c.mounts.v[i];

		if (str_is(m->type, "volume") && str_eq(m->name, q->volume) &&
		    (!m->subpath.n || mount_is_shared(m, v.driver)))
			*g = (struct grant){ v.node, c.node, g->writable || m->rw };
	}
	if (!g->home.n || v.created.ns != q->created_ns || volume_type_of(&v.options).n)
		return err_set(e, ESTALE, "the container has no such volume");
	return home_check(n, &t, v.name, v.node, e) ? err_set(e, EHOSTDOWN, "its node is lost") : 0;
}

static bool is_revoked(const struct share_call *q, const void *ctx)
{
	auto_arena a = ARENA_INIT;
	struct grant g = { 0 };
	struct err e;

	(void)ctx;
	if (grant_of(listener.n, &a, q, &g, &e))
		return e.code == ESTALE;
	return !str_eq(g.home, listener.n->id);
}

/* A container that was removed while its node is lost may still be running there. */
static void review_servers(struct loop_timer *t)
{
	size_t seen;

	share_servers_kill(&listener.n->rt, is_revoked, NULL, &seen);
	if (seen)
		loop_after(&listener.n->loop, t, SHARE_REVIEW_MS);
}

static bool is_moving(const struct share_call *q, const void *migration)
{
	const struct migration *m = migration;

	return str_eq(q->account, m->account) && pairs_get(&m->volumes, q->volume);
}

bool shares_stop(struct node_role *n, const struct migration *m)
{
	return share_servers_kill(&n->rt, is_moving, m, &(size_t){ 0 });
}

int op_share(struct ipc_req *r, void *in, struct err *e)
{
	const struct share_call *q = in;
	const struct volume_call volume = { q->account, q->volume };
	struct node_role *n = r->ctx;
	struct grant g = { 0 };
	auto_fd files = -1, stream = ipc_msg_take(r->msg, 0);

	if (stream < 0 || q->keys.n != sizeof(struct share_keys))
		return err_set(e, EINVAL, "a volume's session needs a connection and keys");
	if (grant_of(n, r->arena, q, &g, e)) /* the other node agreed, so this one may be behind */
		return err_set(e, EAGAIN, "the volume's node is not ready to serve it");
	files = node_volume_open(n, r->arena, &volume, e);
	if (files < 0)
		return -1;
	if (!listener.review.slot)
		loop_after(&n->loop, &listener.review, SHARE_REVIEW_MS);
	return share_server_start(&n->rt, q, g.writable, files, stream, e);
}

static void on_dialled(void *token, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	auto_fd stream = m ? ipc_msg_take(m, 0) : -1;

	(void)a;
	if (m) {
		ipc_token_reply(token, NULL, NULL, &stream, stream >= 0);
		return;
	}
	log_warn("a volume of another node cannot be reached", L("error", str_of(e->msg)));
	ipc_token_fail(token, e);
}

static int op_dial(struct ipc_req *r, void *in, struct err *e)
{
	const struct share_call *q = in;
	struct remote_call call = { .op = OP_SHARE };
	struct node_role *n = listener.n;
	struct grant g = { 0 };

	if (share_client_check(&n->rt, (pid_t)(intptr_t)r->ctx, q, e) ||
	    grant_of(n, r->arena, q, &g, e))
		return -1;
	if (!str_eq(g.user, n->id))
		return err_set(e, ESTALE, "the container is on another node");
	if (!q->keys.n)
		return 0;
	if (!n->peer)
		return err_set(e, EAGAIN, "the peer role is restarting");
	call.node = g.home;
	call.body = rec_encode_arena(r->arena, share_call_fields, q);
	ipc_chan_request(n->peer, OP_REMOTE, remote_call_fields, &call, NULL, 0, SHARE_DIAL_MS,
	                 on_dialled, ipc_defer(r));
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
