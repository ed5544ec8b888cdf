/* A VM's screen: RFB in the binary frames of a WebSocket, carried by an exec. */
#include "cloud/machine.h"

#include "api/vm.h"
#include "base/fd.h"
#include "codec/json_format.h"
#include "http/websocket.h"

#include <errno.h>

static int open_stream(struct req *r, const struct container *c, struct err *e)
{
	struct exec in = { .container = c->id, .account = c->account, .config = vm_vnc_exec() };
	struct exec_call call = { .container = c->id, .account = c->account, .config = in.config };
	struct exec made = { 0 };
	size_t count = 1;
	int fd;

	if (api_command(r, CMD_EXEC_CREATE, exec_fields, &in, exec_fields, &made, e))
		return -1;
	call.id = made.id;
	if (api_on(r, c->node, OP_EXEC_START, exec_call_fields, &call, NULL, NULL, NULL, 0, &fd,
	           &count, NODE_TIMEOUT_MS, e))
		return -1;
	return count ? fd : err_set(e, EIO, "the node answered without a stream");
}

static void accept_subprotocol(struct req *r)
{
	struct str rest = req_header(r, "Sec-WebSocket-Protocol"), name;

	while (str_next(&rest, ',', &name))
		if (str_is(str_trim(name), "binary") || str_is(str_trim(name), "rfb")) {
			reply_header(r, "Sec-WebSocket-Protocol", str_trim(name));
			return;
		}
}

static int refuse(struct req *r, const char *code, const char *message, struct err *e)
{
	return cloud_reply(
		r, 400, json_format(&r->arena, "{'code':'%s','message':'%s'}", code, message), e);
}

int cloud_vnc(struct req *r, struct err *e)
{
	struct str accept, ahead;
	struct machine m;
	struct conn *conn;
	auto_fd fd = -1;

	if (machine_of(r, &m, e))
		return -1;
	if (!container_is_vm(&m.c))
		return refuse(r, "MachineHasNoVNC", "only VMs have a screen; use docker attach", e);
	if (!container_is_running(&m.c))
		return refuse(r, "MachineStopped", "the VM is stopped; start it first", e);
	if (websocket_check(&r->arena, &r->head, &accept, e))
		return refuse(r, "UpgradeRequired", "VNC needs a WebSocket", e);
	fd = open_stream(r, &m.c, e);
	if (fd < 0)
		return -1;
	accept_subprotocol(r);
	conn = reply_websocket(r, accept, &ahead, e);
	if (!conn)
		return -1;
	websocket_bridge(conn, ahead, fd_take(&fd), true);
	return 0;
}
