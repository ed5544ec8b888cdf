#include "os/proc.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

pid_t proc_clone(uint64_t flags, int cgroup, int *pidfd, struct err *e)
{
	int fd = -1;
	struct clone_args c = {
		.flags = flags | (pidfd ? CLONE_PIDFD : 0) | (cgroup >= 0 ? CLONE_INTO_CGROUP : 0),
		.pidfd = (uint64_t)(uintptr_t)&fd,
		.exit_signal = flags & CLONE_PARENT ? 0 : SIGCHLD,
		.cgroup = cgroup >= 0 ? (uint64_t)cgroup : 0,
	};
	pid_t pid = (pid_t)syscall(SYS_clone3, &c, sizeof c);

	if (pid < 0)
		return err_sys(e, "clone a process");
	if (pid > 0 && pidfd)
		*pidfd = fd;
	return pid;
}

int proc_pidfd(pid_t pid, struct err *e)
{
	int fd = (int)syscall(SYS_pidfd_open, pid, 0);

	if (fd < 0)
		return err_sys(e, "open process %d", (int)pid);
	return fd;
}

int proc_pidfd_getfd(int pidfd, int fd)
{
	return (int)syscall(SYS_pidfd_getfd, pidfd, fd, 0);
}

int proc_pidfd_signal(int pidfd, int sig, struct err *e)
{
	if (syscall(SYS_pidfd_send_signal, pidfd, sig, NULL, 0))
		return err_sys(e, "send signal %d", sig);
	return 0;
}

int proc_thread(void *(*run)(void *), void *arg)
{
	pthread_attr_t small;
	pthread_t thread;
	int failed;

	pthread_attr_init(&small);
	pthread_attr_setstacksize(&small, 96 << 10);  /* only what it uses exists */
	pthread_attr_setdetachstate(&small, PTHREAD_CREATE_DETACHED);
	failed = pthread_create(&thread, &small, run, arg);
	pthread_attr_destroy(&small);
	errno = failed;
	return failed ? -1 : 0;
}

int proc_exit_code(int status)
{
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static char *argv_start, *argv_end;

void proc_keep_argv(int argc, char **argv)
{
	if (argc < 1)
		return;
	argv_start = argv[0];
	argv_end = argv[argc - 1] + strlen(argv[argc - 1]) + 1;
}

void proc_set_name(const char *name)
{
	prctl(PR_SET_NAME, name);
	if (argv_start && argv_end > argv_start) {
		size_t room = (size_t)(argv_end - argv_start), n = strlen(name);

		memset(argv_start, 0, room);
		memcpy(argv_start, name, n < room ? n : room - 1);
	}
}

void proc_trim(void *p, size_t n)
{
	uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
	uintptr_t from = ((uintptr_t)p + page - 1) & ~(page - 1), to = ((uintptr_t)p + n) & ~(page - 1);

	if (from < to)
		madvise((void *)from, to - from, MADV_DONTNEED);
}

/* AddressSanitizer would keep `here` on a stack of its own. */
__attribute__((no_sanitize_address)) void proc_trim_stack(void)
{
	char here;
	uintptr_t end = (uintptr_t)&here - 256;       /* for what runs here */

	proc_trim((void *)(end - (1 << 20)), 1 << 20); /* below the stack there is nothing: a gap of 1 MiB at the least (mmap(2), MAP_GROWSDOWN) */
}

/* Each process uses little of the static buffers, but with transparent huge pages on, as on Debian, the first write would take 2 MiB.
 * Other constructors write there, so this one comes before them. */
__attribute__((constructor(101))) static void no_huge_statics(void)
{
	extern char edata[], end[];                   /* end(3) */
	uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE), from = ((uintptr_t)edata + page - 1) & -page;

	madvise((void *)from, (uintptr_t)end - from, MADV_NOHUGEPAGE);
}

void proc_reset_signals(void)
{
	static const uint64_t dfl[4];                 /* the kernel's struct sigaction; SIG_DFL is 0 */
	sigset_t none;

	/* musl's sigaction refuses 32 to 34, of which glibc's posix_spawn leaves two ignored. */
	for (int s = 1; s < 65; s++)
		if (s != SIGKILL && s != SIGSTOP)
			syscall(SYS_rt_sigaction, s, dfl, NULL, sizeof(uint64_t));
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	prctl(PR_SET_PDEATHSIG, 0);
}

void proc_set_nice(pid_t pid, int nice)
{
	char path[40], text[16];

	snprintf(path, sizeof path, "/proc/%d/autogroup", (int)pid);
	snprintf(text, sizeof text, "%d", nice);
	if (setpriority(PRIO_PROCESS, (id_t)pid, nice) == 0)
		path_put(AT_FDCWD, path, text, NULL);
}

int proc_oom_score(pid_t pid, int64_t adj, struct err *e)
{
	char path[40], text[16];

	snprintf(path, sizeof path, "/proc/%d/oom_score_adj", (int)pid);
	snprintf(text, sizeof text, "%d", (int)adj);
	if (path_put(AT_FDCWD, path, text, e) == 0)
		return 0;
	return adj == 0 && errno == EACCES ? 0 : -1;  /* less than serve itself was given, by somebody with a right that it does not have */
}
