#include "runtime/parts.h"
#include "base/buf.h"
#include "codec/rec.h"
#include "os/cgroup/delegate.h"
#include "os/fd.h"
#include "os/ns.h"
#include "os/path.h"
#include "os/proc.h"
#include "os/timens.h"
#include "runtime/held.h"
#include "runtime/shim/call.h"
#include "runtime/shim/socketcall.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>

struct agent_call {
	char   kind;                                  /* 'I' init: a blank agent's runtime_spec follows; 'X' exec: an exec_spec; 'E' enter; 'S' socketcall.h */
	char   title[80];
};

/* Namespaces to create. Those to share are entered by a joiner first. */
static uint64_t new_namespaces(const struct runtime_spec *s)
{
	return CLONE_NEWNS | (s->uid_first && !s->userns_pid ? CLONE_NEWUSER : 0) | (s->net == NET_OWN ? CLONE_NEWNET : 0) |
		(s->pid_host || s->pid_pid ? 0 : CLONE_NEWPID) | (s->ipc_host || s->ipc_pid ? 0 : CLONE_NEWIPC) |
		(s->uts_host ? 0 : CLONE_NEWUTS);
}

static int join(int64_t pid, const char *ns, struct err *e)
{
	auto_fd fd = ns_open((pid_t)pid, ns, e);

	if (fd < 0 || ns_enter(fd, 0, e))
		return err_wrap(e, "share the %s namespace of process %lld", ns, (long long)pid);
	return 0;
}

/* The user namespace last: entering it gives up the rights that the others need. */
static int join_all(const struct runtime_spec *s, struct err *e)
{
	if ((s->net == NET_JOIN && join(s->net_pid, "net", e)) || (s->ipc_pid && join(s->ipc_pid, "ipc", e)) ||
	    (s->pid_pid && join(s->pid_pid, "pid", e)) || (s->userns_pid && join(s->userns_pid, "user", e)))
		return -1;
	return 0;
}

static void reply(int sock, pid_t pid, const struct err *e)
{
	struct birth_msg m = { .kind = pid > 0 ? BIRTH_PID : BIRTH_FAILED, .code = pid > 0 ? pid : e->code };

	if (pid <= 0)
		snprintf(m.text, sizeof m.text, "%s", e->msg);
	birth_send(sock, &m, NULL, 0, NULL);
}

/* Message queues, pending signals and locked memory of all user namespaces that root makes the kernel adds up, and holds against what their maker might
 * have when he made them: one container could take all. So he may have everything for this moment. A container's own it holds against the limits of
 * its processes, which are as before. */
static pid_t clone_apart(uint64_t flags, struct err *e)
{
	static const int shared[] = { RLIMIT_MSGQUEUE, RLIMIT_SIGPENDING, RLIMIT_MEMLOCK };
	struct rlimit had[3];
	pid_t pid;

	for (int i = 0; i < 3; i++) {
		getrlimit(shared[i], &had[i]);
		if (setrlimit(shared[i], &(struct rlimit){ RLIM_INFINITY, RLIM_INFINITY }))
			setrlimit(shared[i], &(struct rlimit){ had[i].rlim_max, had[i].rlim_max });
	}
	pid = proc_clone(flags, -1, NULL, e);
	for (int i = 0; i < 3; i++)                   /* both of them */
		setrlimit(shared[i], &had[i]);
	return pid;
}

/* For init and all execs. Containers that share processes share a boot time, for no process may be older than that. On failure
 * they keep the machine's, and /proc says so throughout. */
static void choose_boot_time(const struct runtime_spec *s)
{
	struct err ignored;

	if (s->pid_pid)
		join(s->pid_pid, "time", &ignored);
	else if (s->cpu_view && !s->pid_host)
		timens_boot_now(&ignored);
}

static void spawn_init(int sock, const struct runtime_spec *s, const struct start_io *io)
{
	bool joins = s->net == NET_JOIN || s->ipc_pid || s->pid_pid || s->userns_pid;
	struct err e = { 0 };
	pid_t pid;

	choose_boot_time(s);
	if (joins) {
		/* setns would change this process for good, so somebody else goes: also a child of our parent, which reaps it. */
		pid = proc_clone(CLONE_PARENT, -1, NULL, &e);
		if (pid < 0)
			reply(sock, -1, &e);
		if (pid != 0)
			return;
		if (join_all(s, &e)) {
			reply(sock, -1, &e);
			_exit(0);
		}
		prctl(PR_SET_DUMPABLE, 0);            /* init is born among processes that may have SYS_PTRACE */
	}
	pid = clone_apart(CLONE_PARENT | new_namespaces(s), &e);
	if (pid == 0) {
		close(sock);
		init_main(s, io);
	}
	reply(sock, pid, &e);
	if (joins)
		_exit(0);
}

/* How a process of ours ended goes to the shim, whose child it is not. Its number stays taken until that has heard it. */
static _Noreturn void tell_end(pid_t pid, int fate)
{
	siginfo_t info;
	int code;
	char c;

	fd_close_others(&fate, 1);
	while (waitid(P_PID, (id_t)pid, &info, WEXITED | WNOWAIT) < 0 && errno == EINTR)
		;
	code = info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status;
	fd_send(fate, &code, sizeof code, NULL, 0, NULL);
	while (read(fate, &c, 1) < 0 && errno == EINTR)
		;
	waitpid(pid, NULL, 0);                        /* else it is left to the container's first process, which may not care */
	_exit(0);
}

static void spawn_exec(int sock, const struct agent_call *call, struct str rec, const int *fds, size_t nfds)
{
	bool watched = nfds == 6;
	auto_arena a = ARENA_INIT;
	struct exec_spec x = { 0 };
	struct err e = { 0 };
	pid_t pid = -1;

	/* sync, pidfd, in, out, err; a stand-in's: fate */
	if (nfds != 5 && !watched)
		err_set(&e, EBADMSG, "exec with %zu descriptors", nfds);
	else if (rec_decode(&a, rec, exec_spec_fields, &x, &e) == 0)
		pid = proc_clone(watched ? 0 : CLONE_PARENT, -1, NULL, &e);
	if (pid == 0) {
		struct start_io io = { .sync = fds[0], .in = fds[2], .out = fds[3], .err = fds[4] };

		close(sock);
		exec_main(&x, &io, fds[1], call->title);
	}
	reply(sock, pid, &e);
	if (watched && pid > 0)
		tell_end(pid, fds[5]);
}

/* By a child that waits for it: a stand-in serves on. It is the child that enters the process namespace, for its children. */
static void stand_in_exec(int sock, const struct agent_call *call, struct str rec, const int *fds, size_t nfds)
{
	struct err e = { 0 };
	pid_t pid = proc_clone(0, -1, NULL, &e);

	if (pid < 0)
		reply(sock, -1, &e);
	if (pid)
		return;
	signal(SIGCHLD, SIG_DFL);
	if (nfds == 6)
		timens_enter(fds[1]);                 /* fails where it was entered with the rest */
	if (nfds == 6 && ns_enter(fds[1], CLONE_NEWPID, &e) == 0)
		spawn_exec(sock, call, rec, fds, nfds);
	else
		reply(sock, -1, &e);
	_exit(0);
}

/* A blank agent hears what it is for: the spec, and descriptors in the order of struct start_io (only sync with a terminal). */
static int hear(struct arena *a, struct str rec, const int *fds, size_t nfds, struct runtime_spec *s, struct start_io *io, struct err *e)
{
	struct runtime_spec told = { 0 };

	if (nfds != 1 && nfds != 4)
		return err_set(e, EBADMSG, "a start with %zu descriptors", nfds);
	if (rec_decode(a, rec, runtime_spec_fields, &told, e))
		return -1;
	rec_copy(a, runtime_spec_fields, s, &told);   /* the message's place is needed again */
	*io = nfds == 1 ? (struct start_io){ fds[0], -1, -1, -1 } : (struct start_io){ fds[0], fds[1], fds[2], fds[3] };
	return 0;
}

static void init_wanted(int sock, struct str rec, const int *fds, size_t nfds, const struct runtime_spec *s, const struct start_io *io)
{
	auto_arena a = ARENA_INIT;
	struct runtime_spec told = { 0 };
	struct start_io given;
	struct err e = { 0 };

	if (s)
		spawn_init(sock, s, io);
	else if (hear(&a, rec, fds, nfds, &told, &given, &e))
		reply(sock, -1, &e);
	else
		spawn_init(sock, &told, &given);
}

/* EINVAL: the container has no user namespace of its own. */
static void serve_by_child(int conn, int pidfd, bool stand_in)
{
	struct err e;

	if (proc_clone(stand_in ? 0 : CLONE_PARENT, -1, NULL, &e))
		return;
	fd_close_others((int[]){ conn, pidfd }, 2);
	if (ns_enter(pidfd, CLONE_NEWNS, &e) == 0 && (ns_enter(pidfd, CLONE_NEWUSER, &e) ? e.code == EINVAL : !become_root_inside(&e)))
		socketcall_serve(conn);
	_exit(0);
}

static _Noreturn void agent_main(int sock, const struct runtime_spec *s, const struct start_io *io, bool stand_in)
{
	static _Alignas(4096) char buf[sizeof(struct agent_call) + SHIM_MSG_MAX]; /* .bss: only the pages that are used exist */
	struct err outside = { 0 };                   /* why it could not enter the container */
	bool pid_entered = false, inside = false;

	if (!stand_in)
		prctl(PR_SET_PDEATHSIG, SIGKILL);
	proc_set_name("triton-agent");
	for (;;) {
		struct agent_call *call = (struct agent_call *)buf;
		int fds[8];
		size_t nfds = 8;
		ssize_t n;

		proc_trim_stack();
		proc_trim(buf, sizeof buf);
		n = fd_recv(sock, buf, sizeof buf, fds, &nfds, NULL);

		if (n < (ssize_t)sizeof *call)
			_exit(0);
		if (call->kind == 'I') {
			init_wanted(sock, str_make(buf + sizeof *call, (size_t)n - sizeof *call), fds, nfds, s, io);
			/* Init's ends of the pipes would keep them open for ever. */
			if (io)
				close(io->sync);
			if (io && io->in >= 0) {
				close(io->in);
				close(io->out);
				close(io->err);
			}
		} else if (call->kind == 'E') {
			if (nfds != 1)
				_exit(1);
			if (stand_in)
				timens_enter(fds[0]);         /* first: it belongs to the machine's user namespace */
			/* It may be ending; else better no exec than one by root. */
			inside = agent_enter(fds[0], &outside) == 0;
			pid_entered = inside && (stand_in || ns_enter(fds[0], CLONE_NEWPID, &outside) == 0);
			if (!stand_in)
				prctl(PR_SET_PDEATHSIG, SIGKILL); /* other rights, so it was forgotten */
		} else if (call->kind == 'S' && inside && nfds == 1) {
			socketcall_serve(fds[0]);
		} else if (call->kind == 'S' && nfds == 2) {
			serve_by_child(fds[0], fds[1], stand_in);
		} else if (call->kind == 'X' && outside.code) {
			reply(sock, -1, &outside);
		} else if (call->kind == 'X' && stand_in) {
			stand_in_exec(sock, call, str_make(buf + sizeof *call, (size_t)n - sizeof *call), fds, nfds);
		} else if (call->kind == 'X') {
			struct err e;

			/* From then on our children are born in the container's. */
			pid_entered = pid_entered || ns_enter(nfds > 1 ? fds[1] : -1, CLONE_NEWPID, &e) == 0;
			if (pid_entered)
				spawn_exec(sock, call, str_make(buf + sizeof *call, (size_t)n - sizeof *call), fds, nfds);
			else
				reply(sock, -1, &e);
		}
		while (nfds)
			close(fds[--nfds]);
	}
}

/* What an exec is goes in one message, and an ordinary socket takes none of more than 208 KiB. */
static int agent_socket(int pair[2], struct err *e)
{
	int room = SHIM_MSG_MAX * 2;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "make a socket");
	setsockopt(pair[0], SOL_SOCKET, SO_SNDBUFFORCE, &room, sizeof room);
	return 0;
}

pid_t agent_answer(struct agent *g, struct err *e)
{
	struct birth_msg m;
	int n = birth_recv(g->sock, &m, NULL, NULL, e);

	if (n < 0)
		return -1;
	if (n == 0)
		return err_set(e, ECHILD, "the container's helper process is gone");
	if (m.kind != BIRTH_PID)
		return err_set(e, m.code, "%s", m.text);
	return m.code;
}

/* Version 1 has no CLONE_INTO_CGROUP, so the agent moves itself and reports back. */
static void enter_group(int sock, struct cgroups *groups, const char *name)
{
	struct err e = { 0 };

	if (cgroup_attach(groups, name, 0, &e))
		birth_fail(sock, &e, 1);
	reply(sock, getpid(), &e);
}

int agent_start(struct agent *g, struct runtime *rt, const char *group_name, const struct runtime_spec *s, const struct start_io *io,
		struct err *e)
{
	int pair[2];
	auto_fd group = -1;

	g->blank = !s;
	if (agent_socket(pair, e))
		return -1;
	if (rt->cgroups.version == 2) {
		group = cgroup_dir(&rt->cgroups, group_name, e);
		if (group < 0)
			goto fail;
	}
	g->pid = proc_clone(0, group, NULL, e);
	if (g->pid == 0) {
		int keep[] = { pair[1], io ? io->sync : -1, io ? io->in : -1, io ? io->out : -1, io ? io->err : -1 };

		if (group < 0)
			enter_group(pair[1], &rt->cgroups, group_name);
		fd_close_others(keep, 5);
		agent_main(pair[1], s, io, false);
	}
	if (g->pid < 0)
		goto fail;
	fd_close(&pair[1]);
	g->sock = pair[0];
	if (group >= 0 || agent_answer(g, e) > 0)
		return 0;
	g->sock = -1;
fail:
	fd_close(&pair[0]);                           /* an agent that was born sees the end and goes */
	fd_close(&pair[1]);
	return -1;
}

int agent_stand_in(struct runtime *rt, const struct runtime_spec *s, struct err *e)
{
	int pair[2];
	auto_fd group = -1;
	char name[65];
	pid_t pid;

	snprintf(name, sizeof name, "%.*s", STR_ARG(str_head(s->id, 64)));
	if (rt->cgroups.version == 2 && (group = cgroup_dir(&rt->cgroups, name, e)) < 0)
		return -1;
	if (agent_socket(pair, e))
		return -1;
	pid = proc_clone(0, group, NULL, e);
	if (pid == 0) {
		if (group < 0 && (cgroup_attach(&rt->cgroups, name, 0, NULL) || (s->nesting && cgroup_delegate_controllers(&rt->cgroups, name, 0, 0, e))))
			_exit(1);
		fd_close_others(&pair[1], 1);
		proc_reset_signals();
		signal(SIGCHLD, SIG_IGN);             /* nobody waits for those that wait */
		umask(022);
		setsid();
		if (chdir("/") || ulimits_allow(getpid(), &s->ulimits, NULL) || proc_oom_score(getpid(), s->oom_score_adj, NULL))
			_exit(1);
		agent_main(pair[1], NULL, NULL, true);
	}
	close(pair[1]);
	if (pid < 0)
		fd_close(&pair[0]);
	return pair[0];
}

int agent_ask_init(struct agent *g, const struct runtime_spec *s, const struct start_io *io, struct err *e)
{
	auto_buf b = BUF_INIT(sizeof(struct agent_call) + SHIM_MSG_MAX);
	int fds[] = { io->sync, io->in, io->out, io->err };

	buf_add(&b, &(struct agent_call){ .kind = 'I' }, sizeof(struct agent_call));
	if (g->blank)
		rec_encode(&b, runtime_spec_fields, s);
	if (!buf_ok(&b))
		return err_set(e, E2BIG, "the container's arguments are too long");
	return fd_send(g->sock, b.p, b.n, fds, !g->blank ? 0 : io->in < 0 ? 1 : 4, e);
}

void agent_settle(struct agent *g, int pidfd)
{
	fd_send(g->sock, &(struct agent_call){ .kind = 'E' }, sizeof(struct agent_call), &pidfd, 1, NULL);
}

int agent_socketcall(struct agent *g, int conn, int pidfd)
{
	return fd_send(g->sock, &(struct agent_call){ .kind = 'S' }, sizeof(struct agent_call), (int[]){ conn, pidfd }, pidfd < 0 ? 1 : 2, NULL);
}

pid_t agent_spawn_exec(struct agent *g, const struct exec_spec *x, const struct start_io *io, int pidfd, int *fate, struct err *e)
{
	auto_buf b = BUF_INIT(sizeof(struct agent_call) + SHIM_MSG_MAX);
	struct agent_call call = { .kind = 'X' };
	int fds[] = { io->sync, pidfd, io->in, io->out, io->err, -1 }, pair[2] = { -1, -1 };
	auto_fd theirs = -1, ours = -1;
	pid_t pid;

	buf_add(&b, &call, sizeof call);
	rec_encode(&b, exec_spec_fields, x);
	if (!buf_ok(&b))
		return err_set(e, E2BIG, "the arguments of exec are too long");
	if (g->stand_in && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "make a socket");
	ours = pair[0];
	fds[5] = theirs = pair[1];
	if (g->sock < 0 || fd_send(g->sock, b.p, b.n, fds, g->stand_in ? 6 : 5, NULL))
		return err_set(e, ECHILD, "the container's helper process is gone");
	fd_close(&theirs);
	pid = agent_answer(g, e);
	if (pid > 0)
		*fate = fd_take(&ours);
	return pid;
}
