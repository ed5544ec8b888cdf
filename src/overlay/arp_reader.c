#include "overlay/arp_reader.h"

#include "base/fd.h"
#include "base/log.h"
#include "os/fd.h"
#include "os/proc.h"

#include <errno.h>
#include <sys/socket.h>

static int start(struct arp_reader *r, struct arena *a, int packets, struct err *e)
{
	struct spawned child;
	auto_fd ours = -1, theirs = -1;

	if (fd_socket_pair(SOCK_SEQPACKET, &ours, &theirs, e))
		return -1;

	struct spawn role = {
		.role = "arp",
		.args = (const char *[]){ arena_printf(a, "%u", r->uid).p, NULL },
		.fds = (struct spawn_fd[]){ { "packets", packets }, { "channel", theirs } },
		.nfds = 2,
		.log_fd = -1,
		.death_signal = SIGKILL,
	};

	if (spawn(&role, &child, e))
		return -1;
	r->child = child;
	r->channel = fd_take(&ours);
	return 0;
}

/* The child is not trusted. Any value is harmless in the other fields of an event. */
static int ask(struct arp_reader *r, struct arena *a, struct arp_events *out, struct err *e)
{
	if (send(r->channel, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return err_sys(e, "send a request");
	if (!fd_readable(r->channel, r->timeout_ms))
		return err_set(e, ETIMEDOUT, "no reply within %d ms", r->timeout_ms);
	out->v = arena_new_n(a, struct arp_event, ARP_EVENTS_MAX);

	ssize_t got = recv(r->channel, out->v, ARP_EVENTS_MAX * sizeof *out->v, MSG_DONTWAIT);

	if (got < 0)
		return err_sys(e, "receive the reply");
	out->n = (size_t)got / sizeof *out->v;
	for (size_t i = 0; i < out->n; i++)
		out->v[i].ip.family = 4;
	return 0;
}

struct arp_events arp_reader_read(struct arp_reader *r, struct arena *a, int packets)
{
	struct arp_events events = { 0 };
	struct err e;

	if (!fd_readable(packets, 0))
		return events;
	if (r->child.pid && fd_readable(r->child.pidfd, 0))
		arp_reader_stop(r);
	if ((!r->child.pid && start(r, a, packets, &e)) || ask(r, a, &events, &e)) {
		log_warn("the ARP reader failed", L("error", e.msg));
		arp_reader_stop(r);
	}
	return events;
}

void arp_reader_stop(struct arp_reader *r)
{
	if (!r->child.pid)
		return;
	proc_pidfd_signal(r->child.pidfd, SIGKILL, NULL);
	fd_close(&r->child.pidfd);
	fd_close(&r->channel);
	r->child.pid = 0;
}
