/* A VM's screen: RFB in the binary frames of a WebSocket, carried by an exec. */
#include "cloud/machine.h"

#include "api/container/create_steps.h"
#include "base/fd.h"
#include "codec/json_format.h"
#include "http/websocket.h"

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
	fd = api_exec(r, &m.c, &(struct exec_call){ .config = vm_vnc_exec() }, e);
	if (fd < 0)
		return -1;
	accept_subprotocol(r);
	conn = reply_websocket(r, accept, &ahead, e);
	if (!conn)
		return -1;
	websocket_bridge(conn, ahead, fd_take(&fd), -1, true);
	return 0;
}
