/* `docker network connect` and `disconnect` of a container that runs. A child does it: each link that goes takes 20 ms, and hosts and resolv.conf are
 * the container's, too, which may hold up for long who opens them (a lease, fcntl(2)) or writes to them (a write of its own that waits for memory or
 * a disk). So the child says how the links went, and its files are waited for a moment only. */
#include "node/network/connect.h"

#include "base/log.h"
#include "node/network/etc.h"
#include "node/network/net.h"
#include "node/network/remotes.h"
#include "node/network/sync.h"
#include "node/network/transit.h"
#include "node/report.h"
#include "os/fd.h"
#include "os/ns.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define FILES_MS 1000
#define AGAIN_MS 1000

struct links {
	struct err e;                                 /* code 0: they are as the record says */
	char       failed[65];                        /* the endpoint that could not be joined; "": none, or it was something else */
};

struct connecting {
	struct local     *l;
	struct loop_watch watch;                      /* the child's word, then its end */
	struct loop_timer files;
	struct links      links;
	int64_t           net_gen;                    /* of the record that it goes by */
};

/* It must not be at the links any more when the child of the next node role is. */
static _Noreturn void connect_child(struct local *l, pid_t parent, int netns, int say)
{
	const struct container *c = &l->rec;
	const int keep[] = { l->n->rt.data, netns, say };
	struct links said = { 0 };
	size_t failed;

	if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent)
		_exit(1);
	fd_close_others(keep, 3);                     /* clients' streams must not wait for it */
	if (net_change(l->n, c, netns, &failed, &said.e) == 0)
		said.e.code = 0;
	else if (failed < c->endpoints.n)
		snprintf(said.failed, sizeof said.failed, "%.*s", STR_ARG(c->endpoints.v[failed].endpoint_id));
	close(netns);
	prctl(PR_SET_PDEATHSIG, 0);
	send(say, &said, sizeof said, MSG_NOSIGNAL);
	if ((!said.e.code || said.failed[0]) && etc_change(l->n, c, &said.e))
		log_failed("a container's hosts and resolv.conf could not be changed", &said.e, L("id", l->id));
	_exit(0);
}

static void not_changed(struct local *l, const struct err *e)
{
	log_failed("networks of a container could not be changed", e, L("id", l->id));
	loop_after(&l->n->loop, &l->connect_timer, AGAIN_MS);
}

void connect_again(struct loop_timer *t)
{
	scan_within(list_entry(t, struct local, connect_timer)->n, 0);
}

static void connect_end(struct connecting *p)
{
	struct local *l = p->l;
	struct node_report r = { .id = l->id, .account = l->account, .networked = true, .gen = l->gen, .net_gen = p->net_gen,
		.failed_endpoint = str_of(p->links.failed), .error = p->links.e.code ? str_of(p->links.e.msg) : STR_NONE };

	loop_remove(&l->n->loop, &p->watch);
	loop_cancel(&l->n->loop, &p->files);
	close(p->watch.fd);
	l->connecting = NULL;
	if (l->phase != RUNNING) {
		scan_within(l->n, 0);
	} else if (p->links.e.code && !r.failed_endpoint.n) { /* what leaves may be there still: no word of success */
		not_changed(l, &p->links.e);
	} else {
		if (p->links.e.code)
			log_failed("a container could not join a network", &p->links.e, L("id", l->id));
		l->n->ports_dirty = l->n->ports_dirty || l->rec.ports.n;
		report_send(l->n, l, &r);
	}
	free(p);
}

static void files_late(struct loop_timer *t)
{
	struct connecting *p = list_entry(t, struct connecting, files);

	log_warn("something in a container holds its hosts or resolv.conf; they are changed when it lets go", L("id", p->l->id));
	connect_end(p);
}

static void child_said(struct loop_watch *w, uint32_t events)
{
	struct connecting *p = list_entry(w, struct connecting, watch);
	ssize_t got = recv(w->fd, &p->links, sizeof p->links, MSG_DONTWAIT);

	(void)events;
	if (got > 0)
		loop_after(&p->l->n->loop, &p->files, FILES_MS);
	else if (got == 0)
		connect_end(p);
}

static int connect_begin(struct local *l, struct view_txn *t, struct connecting *p, struct err *e)
{
	auto_fd netns = ns_open((pid_t)l->rec.pid, "net", e);
	auto_fd theirs = -1;
	pid_t self = getpid(), pid;
	int pair[2];

	if (!runtime_has(&l->n->rt, l->id, (pid_t)l->rec.pid)) /* its number may be anybody's by now */
		return err_set(e, ESRCH, "the container has just ended");
	if (netns < 0 || net_prepare(l->n, t, &l->rec, e) || firewall_prepare(l->n, t, &l->rec, e))
		return -1;
	transit_before_connect(l);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "socketpair");
	p->watch.fd = pair[0];
	theirs = pair[1];
	if (loop_add(&l->n->loop, &p->watch, EPOLLIN, e))
		return -1;
	pid = fork();
	if (pid == 0)
		connect_child(l, self, netns, theirs);
	if (pid < 0)
		err_sys(&p->links.e, "fork");         /* it is heard as a child's end */
	return 0;
}

void connect_wanted(struct local *l, struct view_txn *t)
{
	struct connecting *p;
	struct err e;

	if (l->connecting || l->connect_timer.slot || net_later(l->n, t, &l->rec))
		return;
	p = calloc(1, sizeof *p);
	if (!p)
		abort();
	*p = (struct connecting){ .l = l, .watch = { .fd = -1, .ready = child_said }, .files.fire = files_late, .net_gen = l->rec.net_gen };
	err_set(&p->links.e, EIO, "the process that changes them ended without a word");
	if (connect_begin(l, t, p, &e) == 0) {
		l->connecting = p;
		return;
	}
	fd_close(&p->watch.fd);
	free(p);
	not_changed(l, &e);
}
