/* Operator endpoints that are relayed to a node's `triton init`. */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "base/log.h"
#include "model/node/system.h"
#include "os/fd.h"

#include <errno.h>
#include <sys/socket.h>

#define CHUNK       (64 << 10)
#define REPLY_S     600
#define DISK_ID_MAX 256

/* Without a node in the path, the one that was asked. */
static int node_of(struct req *r, struct node *n, struct err *e)
{
	struct str ref = req_var(r, "node");

	return admin_node_named(r, ref.n ? ref : api_of(r)->node_id, n, e);
}

static int connect_init(struct req *r, struct node *n, struct err *e)
{
	int fd;

	if (node_of(r, n, e))
		return -1;
	if (!str_starts(n->os, STR(SYSTEM_OS)))
		return err_set(e, ENOTSUP,
		               "node %.*s runs %.*s; this works only on nodes that were installed "
		               "from triton's USB image or by network boot",
		               STR_ARG(n->name), STR_ARG(n->os));
	fd = api_stream(r, n->id, OP_SYSTEM, NULL, NULL, NODE_TIMEOUT_MS, e);
	if (fd >= 0)
		stream_set_timeout(fd, REPLY_S);
	return fd;
}

static int send_body(struct req *r, int fd, struct err *e)
{
	char *chunk = arena_alloc(&r->arena, CHUNK);
	ssize_t n;

	for (ssize_t sent = 0; (n = req_body_read(r, chunk, CHUNK, e)) > 0; sent += n) {
		if (sent + n > SYSTEM_SLOT_BYTES)
			return err_set(e, EFBIG, "a system image has at most %d MiB",
			               SYSTEM_SLOT_BYTES >> 20);
		if (fd_write_all(fd, chunk, (size_t)n))
			return err_sys(e, "send the system image");
	}
	return (int)n;
}

static int relay(struct req *r, struct system_request q, struct err *e)
{
	struct system_reply out = { 0 };
	struct node n = { 0 };
	auto_fd fd = connect_init(r, &n, e);

	if (fd < 0 || system_send(fd, system_request_fields, &q, e) ||
	    (q.action == SYSTEM_UPGRADE && send_body(r, fd, e)))
		return -1;
	shutdown(fd, SHUT_WR);
	if (system_receive(&r->arena, fd, system_reply_fields, &out, e))
		return -1;
	if (out.error)
		return err_set(e, (int)out.error, "node %.*s: %.*s", STR_ARG(n.name),
		               STR_ARG(out.message));
	if (q.action != SYSTEM_SHOW && q.action != SYSTEM_DISKS)
		log_info("request to a machine", L("node", n.name), L("route", r->endpoint->path),
		         L("account", who(r)->login));
	return reply(r, 200, system_reply_fields, &out, e);
}

int admin_system_show(struct req *r, struct err *e)
{
	return relay(r, (struct system_request){ .action = SYSTEM_SHOW }, e);
}

int admin_system_upgrade(struct req *r, struct err *e)
{
	return relay(r, (struct system_request){ .action = SYSTEM_UPGRADE }, e);
}

int admin_reboot(struct req *r, struct err *e)
{
	return relay(r, (struct system_request){ .action = SYSTEM_REBOOT }, e);
}

int admin_poweroff(struct req *r, struct err *e)
{
	return relay(r, (struct system_request){ .action = SYSTEM_POWEROFF }, e);
}

int admin_disks(struct req *r, struct err *e)
{
	return relay(r, (struct system_request){ .action = SYSTEM_DISKS }, e);
}

int admin_disk_key(struct req *r, struct err *e)
{
	return relay(r, (struct system_request){ .action = SYSTEM_RECOVERY_KEY }, e);
}

int admin_disk_replace(struct req *r, struct err *e)
{
	struct system_request in = { 0 };

	if (req_json(r, system_request_fields, &in, e))
		return -1;
	if (!in.disk.n || in.disk.n > DISK_ID_MAX || str_has_nul(in.disk))
		return err_set(e, EINVAL, "name the new disk as `triton node disk list` does");
	return relay(r,
	             (struct system_request){
			     .action = SYSTEM_REPLACE_DISK, .disk = in.disk, .erase = in.erase },
	             e);
}

int admin_netboot(struct req *r, struct err *e)
{
	struct system_request q = { 0 };
	struct node n = { 0 };

	if (req_json(r, system_request_fields, &q, e) || node_of(r, &n, e))
		return -1;
	if (n.worker && q.seconds) /* it must not see the token, or choose what new machines run */
		return err_set(e, EPERM, "node %.*s is a worker; serve network boot from a manager",
		               STR_ARG(n.name));
	q.action = SYSTEM_NETBOOT;
	return relay(r, q, e);
}
