#include "os/subprocess.h"

#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>

const char *const *subprocess_argv(struct arena *a, struct strs words)
{
	const char **argv = arena_new_n(a, const char *, words.n + 1);

	for (size_t i = 0; i < words.n; i++)
		argv[i] = arena_cstr(a, words.v[i]);
	return argv;
}

static int execute(const struct subprocess *p, struct err *e)
{
	const int stdio[] = { p->in, p->out, p->errors };
	sigset_t none;

	for (int s = SIGHUP + 1; s < NSIG; s++)
		signal(s, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	for (int i = 2; i >= 0; i--) {
		int fd = stdio[i] == DEV_NULL ? open("/dev/null", O_RDWR | O_CLOEXEC) : stdio[i];

		if (stdio[i] && dup2(fd, i) < 0)
			return err_sys(e, "redirect %s", p->argv[0]);
	}
	for (size_t i = 0; i < p->keep_count; i++)
		fcntl(p->keep[i], F_SETFD, 0);
	if (p->env)
		environ = (char **)p->env;
	if (p->prepare && p->prepare(e))
		return -1;
	alarm(p->timeout_s);
	execvp(p->argv[0], (char *const *)p->argv);
	return err_sys(e, "run %s", p->argv[0]);
}

pid_t subprocess_start(const struct subprocess *p, struct err *e)
{
	struct err why = { 0 };
	int ends[2] = { -1, -1 };
	pid_t pid = pipe(ends) ? -1 : fork(); /* macOS has no pipe2() */
	auto_fd from = ends[0], to = ends[1];

	if (pid < 0)
		return err_sys(e, "start %s", p->argv[0]);
	if (pid == 0) {
		close(from);
		fcntl(to, F_SETFD, FD_CLOEXEC);
		execute(p, &why);
		fd_write_all(to, &why, sizeof why);
		_exit(127);
	}
	fd_close(&to);
	if (fd_read_full(from, &why, sizeof why) <= 0)
		return pid;
	subprocess_wait(pid);
	return err_set(e, why.code, "%.*s", ERR_MSG_MAX - 1, why.msg);
}

int subprocess_wait(pid_t pid)
{
	int status;

	if (pid < 0)
		return -1;
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return -1;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

#if !CLIENT_BUILD
/* It uses files in memory, not pipes: a daemon that the program leaves may keep them open. */
int subprocess_capture(struct arena *a, struct subprocess p, const char *input, struct str *output,
                       struct err *e)
{
	auto_fd in = memfd_create("input", MFD_CLOEXEC), out = memfd_create("output", MFD_CLOEXEC);
	pid_t pid;

	*output = STR("");
	p.in = in;
	p.out = p.errors = out;
	if (in < 0 || out < 0 || pwrite(in, input, strlen(input), 0) < 0)
		return err_sys(e, "start %s", p.argv[0]);
	if ((pid = subprocess_start(&p, e)) < 0)
		return -1;

	int status = subprocess_wait(pid);
	size_t n = (size_t)lseek(out, 0, SEEK_END);
	char *text = arena_alloc(a, n + 1);

	if (status < 0 || pread(out, text, n, 0) < 0)
		return err_sys(e, "run %s", p.argv[0]);
	*output = str_make(text, n);
	return status;
}
#endif
