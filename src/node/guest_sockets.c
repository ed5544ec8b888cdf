#include "node/guest_sockets.h"

#include "base/log.h"
#include "node/ask.h"
#include "node/spec.h"

#include <sys/socket.h>
#include <unistd.h>

static bool has_sockets(const struct container *c)
{
	auto_arena a = ARENA_INIT;
	struct runtime_spec s;

	spec_make(&a, c, &s);
	for (size_t i = 0; i < s.mounts.n; i++)
		if (s.mounts.v[i].kind == MOUNT_SOCKET)
			return true;
	return false;
}

static void log_failure(struct local *l, void *ctx, const struct shim_reply *r, const struct err *e)
{
	(void)ctx;
	(void)r;
	if (e && !shim_gone(e))
		log_failed("a container's sockets are not answered", e, L("id", l->id));
}

void guest_sockets_link(struct local *l)
{
	const struct stream_call whose = { .id = l->id, .account = l->account };
	struct err e;
	int link[2];

	if (!l->n->api || l->phase != RUNNING || !has_sockets(&l->rec))
		return;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, link)) {
		err_sys(&e, "make a socket pair");
		log_failure(l, NULL, NULL, &e);
		return;
	}
	shim_ask(l, &(struct shim_call){ .op = SHIM_LEND_SOCKETS }, link[0], log_failure, NULL);
	ipc_chan_event(l->n->api, OP_GUEST_SOCKETS, stream_call_fields, &whose, &link[1], 1);
	close(link[0]);
	close(link[1]);
}

void guest_sockets_link_all(struct node_role *n)
{
	struct str id;
	void *local;

	for (size_t at = 0; map_next(&n->locals, &at, &id, &local);)
		guest_sockets_link(local);
}
