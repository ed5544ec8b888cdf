/* The node role on a machine where `triton init` is process 1 (model/node/system.h). */
#include "node/system.h"

#include "base/version.h"
#include "model/node/system.h"
#include "node/node.h"
#include "os/path.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

int op_system(struct ipc_req *r, void *in, struct err *e)
{
	const struct node_role *n = r->ctx;
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	(void)in;
	snprintf(to.sun_path, sizeof(to.sun_path), "%s/" SYSTEM_SOCKET, n->run_path);
	if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof(to)) || fd_nonblock(fd, false))
		return err_sys(e, "connect to %s", to.sun_path);
	return ipc_reply(r, NULL, NULL, &fd, 1);
}

int64_t system_records(const char *run_path)
{
	auto_arena a = ARENA_INIT;
	auto_fd dir = open(run_path, O_PATH | O_CLOEXEC);
	struct str text;
	int64_t limit;

	if (path_read(&a, dir, SYSTEM_RECORDS, 16, &text, NULL) || !str_to_i64(text, &limit))
		return triton_records;
	return limit < triton_records ? limit : triton_records;
}
