/* Connections to the door, on which the api role asks for a project's sites. That role cannot
 * connect, and it does not get to choose the address. */
#include "role/peer/peer.h"

#include "base/fd.h"
#include "base/ip.h"
#include "codec/rec.h"
#include "http/dial.h"
#include "model/node/node_kind.h"
#include "store/service/routes.h"

#include <errno.h>
#include <stdlib.h>

#define CONNECT_MS 3000

struct door_call {
	struct peer *peer;
	uint64_t id;
	int port;
};

static struct str host_of(const struct node *n)
{
	struct str host, port;

	return host_port_cut(n->address, &host, &port) && host.n ? host : STR("127.0.0.1");
}

/* This node's own door comes first. It has none while it is drained. */
static int addresses_read(struct peer *p, struct arena *a, struct strs *out, struct err *e)
{
	struct nodes all = { 0 };
	auto_view t = { 0 };
	struct door door;

	if (view_begin(p->view, &t, e) || door_read(&t, a, &door, e) || view_nodes(&t, a, &all, e))
		return -1;
	if (!door.enabled)
		return err_set(e, ENOENT, "the door is off");
	if (door.address.n) {
		strs_add(a, out, door.address);
		return 0;
	}
	strs_add(a, out, STR("127.0.0.1"));
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		if (str_eq(n->id, p->node_id))
			out->v[0] = host_of(n);
		else if (node_is_manager(n) && !str_is(n->state, "lost"))
			strs_add(a, out, host_of(n));
	}
	return 0;
}

static void *call_run(void *arg)
{
	struct door_call *call = arg;
	struct strs addresses = { 0 };
	auto_arena a = ARENA_INIT;
	struct err e, ignored;
	auto_fd fd = addresses_read(call->peer, &a, &addresses, &e)
	                     ?: dial(addresses, call->port, CONNECT_MS, &e);

	ipc_client_reply(call->peer->api, OP_DOOR_CONNECT, call->id, fd < 0 ? &e : NULL, NULL, NULL,
	                 &fd, fd >= 0, &ignored);
	free(call);
	return NULL;
}

void peer_door_connect(struct peer *p, struct ipc_msg *m)
{
	struct door_call *call = or_die(malloc(sizeof *call));
	auto_arena a = ARENA_INIT;
	struct revision port = { 0 };
	struct err e;

	rec_decode(&a, m->body, revision_fields, &port, NULL);
	*call = (struct door_call){ p, m->id, port.n == 80 ? 80 : 443 };
	if (peer_thread(call_run, call, &e) == 0)
		return;
	free(call);
	ipc_client_reply(p->api, m->op, m->id, &e, NULL, NULL, NULL, 0, &(struct err){ 0 });
}
