/* Tells systemd that the start is over (sd_notify(3)), so that the next command finds the node. */
#include "serve/parts.h"

#include "base/fd.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>

/* A node is not ready without a quorum, and the machine's boot must not wait for other machines. */
#define PATIENCE_MS 30000
#define READY       "READY=1"

void serve_notify_ready(void)
{
	struct str path = str_of(getenv("NOTIFY_SOCKET"));
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	auto_fd s = -1;

	if (!path.n || path.n > sizeof to.sun_path)
		return;
	memcpy(to.sun_path, path.p, path.n);
	if (to.sun_path[0] == '@')
		to.sun_path[0] = '\0';
	s = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	sendto(s, READY, strlen(READY), MSG_NOSIGNAL, (struct sockaddr *)&to,
	       (socklen_t)(offsetof(struct sockaddr_un, sun_path) + path.n));
}

static void patience_ends(struct loop_timer *t)
{
	if (!SERVE_OF(t, notify_timer)->announced)
		serve_notify_ready();
}

void serve_notify_begin(struct serve *s)
{
	s->notify_timer.fire = patience_ends;
	loop_after(&s->loop, &s->notify_timer, PATIENCE_MS);
}
