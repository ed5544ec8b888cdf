#include "role/watchdog.h"

#include "base/clock.h"
#include "base/ip.h"
#include "base/log.h"
#include "codec/rec.h"
#include "model/node/failover.h"
#include "os/cgroup/cgroup.h"
#include "os/path.h"
#include "os/proc.h"
#include "role/watchdog_addresses.h"
#include "role/watchdog_lease.h"
#include "runtime/watchlist.h"
#include "sched/watch.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define PID_FILE      "watchdog.pid"
#define WATCHLIST_MAX (64 << 20)
#define GRACE_MS      (LEASE_GRACE_S * INT64_C(1000))

struct watchdog {
	int run;
	int sockets[2]; /* for heartbeats by IPv4 and IPv6; -1: closed */
	struct cgroups cgroups;
	struct address_watch addresses;
	pid_t node_role;
	char pid[16];
	int64_t lease_ms;  /* the latest expiry of the node's lease */
	int64_t fenced_ms; /* when fence() last ran */
	struct heartbeat_leases answers;
};

static bool is_running(struct watchdog *w, struct arena *a, const struct watched *c)
{
	const char *group = arena_cstr(a, c->id);
	struct err ignored;
	pid_t *pids;
	size_t n = 0;

	if (c->pid)
		return cgroup_has(&w->cgroups, group, (pid_t)c->pid);
	return cgroup_pids(a, &w->cgroups, group, &pids, &n, &ignored) == 0 && n > 0;
}

/* The pidfd is opened before the check, so a reused pid is never signalled. */
static void send_stop_signal(struct watchdog *w, struct arena *a, const struct watched *c)
{
	struct err ignored;
	auto_fd init = proc_pidfd((pid_t)c->pid, &ignored);

	if (init >= 0 && is_running(w, a, c))
		proc_pidfd_signal(init, (int)c->stop_signal, &ignored);
}

/* A node role that is alive sends the stop signals itself. */
static void stop_if_overdue(struct watchdog *w, struct arena *a, const struct watched *c,
                            int64_t now_ms, bool orphaned)
{
	int64_t answered_ms = c->fenced ? 0 : heartbeat_lease_until_ms(&w->answers, c->id);
	int64_t deadline_ms = MAX(w->lease_ms, answered_ms);
	bool kills = now_ms >= deadline_ms + GRACE_MS;
	bool signals = orphaned && now_ms >= deadline_ms && w->fenced_ms < deadline_ms;
	struct err ignored;

	if (c->leased && (kills || signals) && is_running(w, a, c))
		path_write(w->run, arena_printf(a, FENCED_PREFIX "%.*s", STR_ARG(c->id)).p, STR(""),
		           0600, false, &ignored);
	if (kills)
		cgroup_kill(&w->cgroups, arena_cstr(a, c->id), &ignored);
	else if (signals)
		send_stop_signal(w, a, c);
}

static void fence(struct watchdog *w, struct arena *a, const struct watchlist *list, bool orphaned)
{
	int64_t now_ms = clock_boot_ms();

	for (size_t i = 0; i < list->containers.n; i++)
		if (list->containers.v[i].fenced || list->containers.v[i].leased)
			stop_if_overdue(w, a, &list->containers.v[i], now_ms, orphaned);
	w->fenced_ms = now_ms;
}

/* Kept, since each new source port takes a conntrack entry on both sides. Datagrams that wait for
 * the ARP replies of dead peers count against its send buffer. */
static int heartbeat_socket(struct watchdog *w, int family)
{
	int *fd = &w->sockets[family == AF_INET6];

	if (*fd < 0) {
		*fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
		setsockopt(*fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){ INT_MAX / 2 }, sizeof(int));
		setsockopt(*fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){ HEARTBEAT_BUFFER },
		           sizeof(int));
	}
	return *fd;
}

static void send_to(struct watchdog *w, struct arena *a, struct str address,
                    const struct strs *datagrams)
{
	struct addrinfo hints = {
		.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
		.ai_socktype = SOCK_DGRAM,
	};
	struct addrinfo *to;
	struct str host, port;

	if (!host_port_cut(address, &host, &port) ||
	    getaddrinfo(arena_cstr(a, host), arena_cstr(a, port), &hints, &to))
		return;
	for (size_t i = 0; i < datagrams->n; i++)
		sendto(heartbeat_socket(w, to->ai_family), datagrams->v[i].p, datagrams->v[i].n, 0,
		       to->ai_addr, to->ai_addrlen);
	freeaddrinfo(to);
}

/* To all nodes, since any of them may be the leader by now. */
static void send_heartbeats(struct watchdog *w, struct arena *a, const struct watchlist *list,
                            const struct strs *ids, const struct strs *leased)
{
	struct strs datagrams = { 0 };

	for (struct str *id = leased->v; id < leased->v + leased->n; id++) {
		int64_t nonce = heartbeat_lease_nonce(&w->answers, *id, clock_boot_ms());
		struct heartbeat beat = { list->node, { id, 1 }, nonce };

		strs_add(a, &datagrams, rec_encode_arena(a, heartbeat_fields, &beat));
	}
	for (size_t at = 0; at < ids->n; at += HEARTBEAT_IDS) {
		struct heartbeat beat = { list->node, { ids->v + at, ids->n - at }, 0 };

		if (beat.ids.n > HEARTBEAT_IDS)
			beat.ids.n = HEARTBEAT_IDS;
		strs_add(a, &datagrams, rec_encode_arena(a, heartbeat_fields, &beat));
	}
	for (size_t i = 0; datagrams.n && i < list->peers.n; i++)
		send_to(w, a, list->peers.v[i], &datagrams);
}

/* Each node role starts its own watchdog, which takes over by writing the pid file. */
static bool is_replaced(const struct watchdog *w, struct arena *a)
{
	struct str pid;
	struct err e;

	if (path_read(a, w->run, PID_FILE, sizeof w->pid, &pid, &e))
		return e.code == ENOENT;
	return !str_is(pid, w->pid);
}

static void renew(struct watchdog *w)
{
	int64_t lease_ms = lease_file_read(w->run, LEASE_FILE);

	for (size_t i = 0; i < 2; i++)
		heartbeat_leases_receive(&w->answers, w->sockets[i], w->run);
	w->lease_ms = MAX(w->lease_ms, lease_ms);
}

/* Returns false when this process is no longer needed. */
static bool watch(struct watchdog *w)
{
	auto_arena a = ARENA_INIT;
	bool orphaned = getppid() != w->node_role, any_running = false, late, *running;
	struct watchlist list = { 0 };
	struct strs kept = { 0 }, leased = { 0 };
	struct str bytes;
	struct err e;

	if (is_replaced(w, &a))
		return false;
	renew(w);
	late = clock_boot_ms() >= w->lease_ms - LEASE_MS + HEARTBEAT_AFTER_MS;
	if (!late && !orphaned) {
		address_watch_stop(&w->addresses);
		heartbeat_leases_release(&w->answers);
		fd_close(&w->sockets[0]);
		fd_close(&w->sockets[1]);
		return true;
	}
	if (path_read(&a, w->run, WATCHLIST_FILE, WATCHLIST_MAX, &bytes, &e) ||
	    rec_decode(&a, bytes, watchlist_fields, &list, &e))
		return e.code != ENOENT || !orphaned;
	fence(w, &a, &list, orphaned);
	running = arena_new_n(&a, bool, list.containers.n);
	for (size_t i = 0; i < list.containers.n; i++) {
		const struct watched *c = &list.containers.v[i];

		running[i] = !c->id.n || is_running(w, &a, c);
		if (!running[i])
			continue;
		any_running = true;
		if (!c->fenced && c->id.n)
			strs_add(&a, c->leased ? &leased : &kept, c->id);
	}
	if (late)
		send_heartbeats(w, &a, &list, &kept, &leased);
	address_watch_run(&w->addresses, &list, running);
	return any_running || !orphaned;
}

/* Wakes at whole intervals from the lease's expiry, and so exactly at both deadlines. */
static int sleep_ms(const struct watchdog *w)
{
	int rest = (int)((w->lease_ms - clock_boot_ms()) % HEARTBEAT_MS);

	_Static_assert(GRACE_MS % HEARTBEAT_MS == 0, "SIGKILL would come late");
	return rest > 0 ? rest : rest + HEARTBEAT_MS;
}

static int start(struct watchdog *w, int argc, char **argv, struct err *e)
{
	if (argc != 5)
		return err_set(e, EINVAL, "the watchdog is started by triton serve");
	w->node_role = (pid_t)strtol(argv[3], NULL, 10);
	w->addresses.reader.uid = (uid_t)strtoul(argv[4], NULL, 10);
	w->addresses.reader.timeout_ms = HEARTBEAT_MS / 2;
	signal(SIGCHLD, SIG_IGN); /* the kernel reaps the ARP reader */
	w->run = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (w->run < 0)
		return err_sys(e, "open %s", argv[1]);
	if (cgroups_open(&w->cgroups, argv[2], e))
		return -1;
	w->answers.inherited_ms = lease_file_read(w->run, HEARTBEAT_LEASE_FILE);
	snprintf(w->pid, sizeof w->pid, "%d\n", (int)getpid());
	return path_write(w->run, PID_FILE, str_of(w->pid), 0644, false, e);
}

int role_watchdog(int argc, char **argv)
{
	struct watchdog w = { .sockets = { -1, -1 }, .addresses.arp = -1 };
	struct err e;

	log_open("watchdog", 2, LOG_INFO);
	if (start(&w, argc, argv, &e)) {
		log_failed("the watchdog cannot start", &e);
		return 1;
	}
	proc_set_name("triton-watchdog");
	while (watch(&w))
		clock_sleep_ms(sleep_ms(&w));
	return 0;
}
