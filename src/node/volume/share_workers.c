/* The sandboxes of a served volume's processes. */
#include "node/volume/shares.h"

#include "base/log.h"
#include "codec/rec.h"
#include "image/unpack.h"
#include "ipc/call.h"
#include "ipc/sandbox.h"
#include "os/caps.h"
#include "os/errand.h"
#include "os/fd.h"
#include "os/mount.h"
#include "os/ns.h"
#include "os/path.h"
#include "os/proc.h"
#include "volume/share/share.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/securebits.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>

#define CLIENT_UID (UNPACK_ID_FIRST - 1)

/* Not "@base", which has ioctl(2) and kill(2): the workers of all accounts have the same ids. */
#define COMMON_CALLS                                                                               \
	"@threads", "read", "write", "writev", "close", "fcntl", "fstat", "poll", "ppoll", "mmap", \
		"munmap", "mremap", "mprotect", "madvise", "brk", "futex", "getrandom", "getpid",  \
		"clock_gettime", "clock_nanosleep", "nanosleep", "rt_sigprocmask",                 \
		"restart_syscall", "pipe2", "dup2", "dup3", "exit", "exit_group"

static int dial(const void *ctx, const struct share_keys *keys, struct err *e)
{
	struct share_call q = *(const struct share_call *)ctx;
	const struct sockaddr_un address = { AF_UNIX, SHARES_SOCKET };
	auto_fd node = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0);
	auto_arena a = ARENA_INIT;
	int stream = -1;
	struct ipc_call call = { .op = OP_SHARE,
		                 .in_fields = share_call_fields,
		                 .in = &q,
		                 .out_fds = &stream,
		                 .out_fds_max = 1,
		                 .timeout_ms = SHARE_DIAL_MS };

	if (keys)
		q.keys = SHARE_KEY(*keys);
	q.pausable = true;
	e->code = 0;
	if (node >= 0 && connect(node, (const struct sockaddr *)&address, sizeof address) == 0)
		ipc_call_sync(node, &a, &call, NULL, NULL, e);
	if (e->code != ESTALE && e->code != EHOSTDOWN && e->code != EBUSY && e->code != EINPROGRESS)
		e->code = EAGAIN;
	return stream;
}

/* Both workers outlive serve, whose output must be able to end. The numbers stay taken, or a last
 * log line could land in a user's file. */
static void drop_output(void)
{
	int unwritable[2];

	if (pipe2(unwritable, O_CLOEXEC) || dup2(unwritable[0], STDOUT_FILENO) < 0 ||
	    dup2(unwritable[0], STDERR_FILENO) < 0)
		_exit(1);
	close(unwritable[0]);
	close(unwritable[1]);
}

static int confine_client(struct runtime *rt, struct str account, int fuse, struct err *e)
{
	static const char *const calls[] = { COMMON_CALLS, "socket",   "connect", "sendmsg",
		                             "recvmsg",    "recvfrom", NULL };
	const struct sandbox box = {
		.uid = CLIENT_UID, .gid = CLIENT_UID, .root = SHARES_DIR, .syscalls = calls
	};

	if (setsid() < 0 || fchdir(rt->run))
		return err_sys(e, "enter the run directory");
	if (errand_begin(&rt->cgroups, account, "triton-mount", &fuse, 1, e))
		return -1;
	if (unshare(CLONE_NEWNET))
		return err_sys(e, "leave the network");
	proc_oom_score(getpid(), 0, NULL); /* after the account's other workers */
	signal(SIGPIPE, SIG_IGN);
	return sandbox_enter(&box, e);
}

void share_client_main(struct runtime *rt, struct str call, int fuse)
{
	auto_arena a = ARENA_INIT;
	struct share_call q = { 0 };
	struct err e;

	if (rec_decode(&a, call, share_call_fields, &q, &e) || share_client_record(rt, call, &e) ||
	    confine_client(rt, q.account, fuse, &e)) {
		log_failed("a volume's client could not start", &e, L("volume", q.volume));
		return;
	}
	drop_output();
	share_forward(fuse, dial, &q);
}

/* It ends with the server, and must not keep the server's lock or connection. */
static _Noreturn void helper_main(struct openers ends)
{
	static const char *const calls[] = { COMMON_CALLS, "fanotify_mark", "recvmsg", "sendmsg",
		                             NULL };
	const struct sandbox box = { .uid = CLIENT_UID,
		                     .gid = CLIENT_UID,
		                     .caps = CAP_BIT(LEASE) | CAP_BIT(DAC_READ_SEARCH),
		                     .root = "",
		                     .syscalls = calls };
	struct err e;

	proc_set_name("triton-openers");
	fd_close_others((int[]){ ends.events, ends.helper }, 2);
	signal(SIGIO, SIG_IGN); /* somebody has run into the lease */
	if (sandbox_enter(&box, &e)) {
		log_failed("a volume's helper could not start", &e);
		_exit(1);
	}
	drop_output();
	openers_help(ends);
	_exit(0);
}

static int helper_start(struct openers *out, struct err *e)
{
	auto_fd events = openers_group(e);
	auto_fd ours = -1, theirs = -1;
	pid_t pid;

	if (events < 0 || fd_socket_pair(SOCK_SEQPACKET, &ours, &theirs, e))
		return -1;
	pid = fork();
	if (pid == 0)
		helper_main((struct openers){ events, theirs });
	*out = (struct openers){ fd_take(&events), fd_take(&ours) };
	return pid < 0 ? err_sys(e, "fork") : 0;
}

/* Root of a new user namespace, with two detached mounts: the volume, and its own /proc/self/fd as
 * the root directory. Their descriptors stay open. Returns the volume. */
static int confine_server(int files, bool writable, struct err *e)
{
	static const char *const calls[] = { COMMON_CALLS,  "@files",       "lseek",
		                             "pread64",     "dup",          "setsockopt",
		                             "shutdown",    "mknodat",      "syncfs",
		                             "setfsuid",    "setfsgid",     "name_to_handle_at",
		                             "getxattr",    "setxattr",     "listxattr",
		                             "removexattr", "sendmsg",      "recvmsg",
		                             "ftruncate",   "memfd_create", NULL };
	const struct sandbox box = {
		.caps = CAP_BIT(CHOWN) | CAP_BIT(DAC_OVERRIDE) | CAP_BIT(FOWNER) | CAP_BIT(FSETID) |
		        CAP_BIT(SETUID) | CAP_BIT(SETGID) | CAP_BIT(SETFCAP),
		.syscalls = calls,
	};
	auto_fd userns = ns_user_new(UNPACK_ID_FIRST, UID_RANGE, e);
	int tree = userns < 0 ? -1 : mount_clone(files, "", false, e);
	int links = tree < 0 ? -1 : mount_clone(AT_FDCWD, "/proc/self/fd", false, e);

	close(files);
	if (links < 0 || mount_set(tree, MOUNT_NODEV | MOUNT_NOSUID | (writable ? 0 : MOUNT_RO),
	                           false, userns, e))
		return -1;
	if (fchdir(links) || chroot(".") || setns(userns, CLONE_NEWUSER) ||
	    prctl(PR_SET_SECUREBITS, SECBIT_NO_SETUID_FIXUP))
		return err_sys(e, "enter the volume");
	return sandbox_enter(&box, e) ? -1 : path_open(tree, ".", O_RDONLY | O_DIRECTORY, 0, e);
}

void share_server_main(struct runtime *rt, const struct share_call *q, bool writable,
                       struct share_fds fds, int lock)
{
	const int keep[] = { fds.root, fds.socket, fds.control, fds.checkpoint, lock };
	struct openers openers;
	bool watches = false;
	struct err e;
	int root = -1;

	setsid();
	if (errand_begin(&rt->cgroups, q->account, "triton-share", keep, sizeof keep / sizeof *keep,
	                 &e) == 0) {
		proc_oom_score(getpid(), 0, NULL);
		signal(SIGPIPE, SIG_IGN);
		watches = writable && helper_start(&openers, &e) == 0;
		if (writable && !watches)
			log_failed("a served volume cannot allow shared mappings", &e,
			           L("volume", q->volume));
		root = confine_server(fds.root, writable, &e);
	}
	if (root < 0) {
		log_failed("a volume's server could not start", &e, L("volume", q->volume));
		return;
	}
	drop_output();
	fds.root = root;
	share_serve(fds, (const struct share_keys *)q->keys.p, watches ? &openers : NULL);
}
