#include "door/agent.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "door/acme.h"
#include "door/haproxy.h"
#include "door/listen.h"
#include "ipc/loop.h"
#include "ipc/msg.h"
#include "os/fd.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define READY_FILE  DOOR_DIR "/ready"
#define SEND_MS     10000
#define DRAINING_MS 50   /* between looks at servers that still have requests */
#define DISABLED_MS 5000 /* and at those that wait to be deleted */
#define MEASURE_MS  1000

struct agent {
	int socket, requests, node, signals;
	int listeners[DOOR_LISTENERS];
	bool shared; /* the listeners are the node's */
	bool stopping;
	pid_t haproxy, access_log;
	struct sites sites;
	struct acme acme;
	struct arena unsent; /* holds `news` */
	struct sites_news news;
	struct strs draining;
	int wait_ms;
	bool measuring;
	int64_t measure_ms; /* when the next sample is due */
	int64_t answers_ms; /* the same for the statuses of the answers */
};

static void tell(struct agent *g, struct arena *a, bool planned, bool first)
{
	const struct door_state state = {
		.planned = planned,
		.serving = g->haproxy > 0 && !g->stopping,
		.ordering = g->acme.pid != 0,
		.inquires = true,
		.draining = g->draining,
		.reports = g->news.reports,
		.measures = true,
		/* One message has no room for two lists of all routes. */
		.open = first ? (struct pairs){ 0 }
		              : sites_open_requests(&g->sites, a, clock_mono_ms()),
		.hosts = first ? sites_hosts(&g->sites, a) : (struct strs){ 0 },
		.takes_changes = true,
		.homeless = g->news.homeless,
		.answers = g->news.answers,
	};
	struct ipc_msg m = { .kind = IPC_EVENT,
		             .body = rec_encode_arena(a, door_state_fields, &state) };
	struct err e;

	if (first && g->shared) {
		memcpy(m.fds, g->listeners, sizeof g->listeners);
		m.nfds = DOOR_LISTENERS;
	}
	if (g->node < 0 || ipc_send(g->node, &m, SEND_MS, &e)) {
		fd_close(&g->node);
		return;
	}
	g->news = (struct sites_news){ 0 };
	arena_release(&g->unsent);
}

static int start(struct agent *g, struct ipc_msg *m, const struct door_plan *plan, struct err *e)
{
	g->shared = m->nfds == DOOR_LISTENERS;
	for (size_t i = 0; g->shared && i < DOOR_LISTENERS; i++)
		g->listeners[i] = ipc_msg_take(m, i);
	if ((!g->shared && door_listen(g->listeners, e)) ||
	    (g->haproxy = haproxy_start(&g->sites, plan, g->listeners, e)) < 0)
		return -1;
	sites_load_certificates(&g->sites, &g->unsent, &g->news.reports);
	return mkdir(READY_FILE, 0700) ? err_sys(e, "create " READY_FILE) : 0;
}

static int apply(struct agent *g, struct arena *a, struct ipc_msg *m, struct err *e)
{
	struct door_plan plan = { 0 };

	if (g->stopping) /* HAProxy has closed its runtime API */
		return 0;
	if (rec_decode(a, m->body, door_plan_fields, &plan, e) ||
	    sites_apply(&g->sites, &g->unsent, &plan, clock_mono_ms(), &g->news, e) ||
	    (g->haproxy && haproxy_variables_set(a, &plan, e)) ||
	    (!g->haproxy && !plan.partial && start(g, m, &plan, e)))
		return -1;
	if (plan.order.name.n && !g->acme.pid && acme_begin(&g->acme, &plan.order, e)) {
		log_failed("no certificate can be ordered", e);
		acme_end(&g->acme, &g->unsent, &g->news.reports);
	}
	if (plan.inquiry.name.n && !g->acme.pid && acme_inquire(&g->acme, &plan.inquiry, e)) {
		log_failed("the CA cannot be asked about a renewal", e);
		acme_end(&g->acme, &g->unsent, &g->news.reports);
	}
	if (plan.self_check.n && !g->acme.pid &&
	    acme_self_check(&g->acme, plan.self_check, plan.thumbprint, e)) {
		log_failed("a name cannot be checked", e);
		acme_end(&g->acme, &g->unsent, &g->news.reports);
	}
	return 0;
}

/* 1: there was a plan. */
static int receive(struct agent *g, struct arena *a, struct err *e)
{
	struct ipc_msg m;
	int rc;

	if (ipc_recv(g->node, a, &m, 0, e) <= 0) {
		fd_close(&g->node);
		return 0;
	}
	rc = apply(g, a, &m, e);
	ipc_msg_close(&m);
	return rc ?: 1;
}

static bool admit(struct agent *g)
{
	int fd = door_socket_accept(g->socket, true);

	if (fd < 0)
		return false;
	fd_close(&g->node);
	g->node = fd;
	return true;
}

/* Returns 1 if there may be news, 0 or -1. */
static int measure(struct agent *g, struct arena *a, struct err *e)
{
	bool was = g->measuring;
	int any;

	if (g->stopping || (was && clock_mono_ms() < g->measure_ms))
		return 0;
	any = sites_measure(&g->sites, a, clock_mono_ms(), e);
	g->measuring = any > 0;
	g->measure_ms = clock_mono_ms() + MEASURE_MS;
	return any ?: was;
}

/* Exits with HAProxy, which on SIGUSR1 stops accepting and finishes its requests. */
static void take_signal(struct agent *g)
{
	struct signalfd_siginfo info;

	if (read(g->signals, &info, sizeof info) == sizeof info && info.ssi_signo != SIGCHLD) {
		if (!g->haproxy)
			_exit(0);
		if (!g->shared) { /* Clients repeat their SYN until the next door has the address.
			           */
			door_listen_pause(g->listeners);
			clock_sleep_ms(DOOR_HANDSHAKE_MS);
		}
		g->stopping = true;
		if (g->access_log > 0) /* HAProxy would wait for it as for a client */
			kill(g->access_log, SIGKILL);
		kill(g->haproxy, SIGUSR1);
	}
	for (pid_t pid; (pid = waitpid(-1, NULL, WNOHANG)) > 0;) {
		if (pid == g->haproxy)
			_exit(g->stopping ? 0 : 1);
		if (pid == g->access_log)
			g->access_log = 0;
		if (pid == g->acme.pid)
			acme_end(&g->acme, &g->unsent, &g->news.reports);
	}
}

static int step(struct agent *g, struct err *e)
{
	struct pollfd p[] = { { g->signals, POLLIN, 0 },
		              { g->node, POLLIN, 0 },
		              { g->socket, POLLIN, 0 },
		              { g->requests, POLLIN, 0 } };
	size_t draining = g->draining.n;
	auto_arena a = ARENA_INIT;
	int planned = 0, disabled = 0, measured;
	bool first, sweeping;

	poll(p, sizeof p / sizeof *p, g->acme.pid ? DRAINING_MS : g->wait_ms);
	acme_poll(&g->acme, &g->unsent, &g->news.reports);
	if (p[0].revents)
		take_signal(g);
	if (p[1].revents && (planned = receive(g, &a, e)) < 0)
		return -1;
	first = p[2].revents && admit(g);
	sweeping = !g->stopping && sites_streams_close(&g->sites, clock_mono_ms());
	g->draining = (struct strs){ 0 };
	if (!g->stopping &&
	    (disabled = sites_drain(&g->sites, &a, clock_mono_ms(), &g->draining, e)) < 0)
		return -1;
	if (p[3].revents && door_request_serve(g->requests, &g->sites, clock_mono_ms()) && !first)
		tell(g, &a, false, false);
	if ((measured = measure(g, &a, e)) < 0)
		return -1;
	if (!g->stopping && clock_mono_ms() >= g->answers_ms) {
		g->answers_ms = clock_mono_ms() + ANSWERS_SAMPLE_MS;
		sites_answers_sample(&g->sites, &g->unsent, clock_mono_ms(), &g->news);
	}
	g->wait_ms = sweeping        ? 0
	             : g->draining.n ? DRAINING_MS
	             : g->measuring  ? MEASURE_MS
	             : disabled      ? DISABLED_MS
	                             : ANSWERS_SAMPLE_MS;
	if (first || planned || measured || p[0].revents || g->news.reports.n ||
	    g->news.answers.n || draining != g->draining.n)
		tell(g, &a, planned && !first, first);
	return 0;
}

static int agent_open(struct agent *g, struct err *e)
{
	static const int signals[] = { SIGTERM, SIGINT, SIGCHLD, 0 };

	g->node = g->wait_ms = -1;
	if (mkdir(DOOR_DIR, 0711))
		return err_sys(e, "create " DOOR_DIR);
	if ((g->access_log = access_log_start(e)) < 0 ||
	    (g->socket = door_socket_listen(DOOR_SOCKET, SOCK_SEQPACKET, e)) < 0 ||
	    (g->requests = door_socket_listen("triton-door-requests", SOCK_STREAM, e)) < 0)
		return -1;
	g->signals = loop_signals(signals, e);
	return g->signals < 0 ? -1 : 0;
}

int door_agent_main(int argc, char **argv)
{
	static struct agent g;
	struct err e;

	if (argc > 1 && strcmp(argv[1], "ready") == 0)
		return access(READY_FILE, F_OK) ? 1 : 0;
	log_open("door", 2, LOG_INFO);
	signal(SIGPIPE, SIG_IGN);
	if (agent_open(&g, &e) == 0)
		while (step(&g, &e) == 0)
			;
	log_failed("the door stops", &e);
	return 1;
}
