/* Links the shims that hold guest sockets (runtime/guest_socket.h) to the api role. */
#include "node/container/guest_sockets.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/map_values.h"
#include "model/container/vm.h"
#include "node/ask.h"
#include "node/container/spec.h"
#include "os/fd.h"

#include <sys/socket.h>

static bool has_sockets(const struct container *c)
{
	auto_arena a = ARENA_INIT;
	struct runtime_spec s;

	if (container_is_vm(c))
		return true;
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
	auto_fd for_shim = -1, for_api = -1;
	struct err e;

	if (!l->n->api || l->phase != RUNNING || !has_sockets(&l->rec))
		return;
	if (fd_socket_pair(SOCK_SEQPACKET | SOCK_NONBLOCK, &for_shim, &for_api, &e)) {
		log_failure(l, NULL, NULL, &e);
		return;
	}
	shim_ask(l, &(struct shim_call){ .op = SHIM_LEND_SOCKETS }, for_shim, log_failure, NULL);
	ipc_chan_event(l->n->api, OP_GUEST_SOCKETS, stream_call_fields, &whose, &for_api, 1);
}

void guest_sockets_link_all(struct node_role *n)
{
	struct local *l;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));)
		guest_sockets_link(l);
}
