#include "check/check.h"

#include "os/fd.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>

void check_add(struct checker *c, const char *name, const char *result, const char *remedy,
               const char *detail, ...)
{
	struct finding f = { .name = str_of(name), .result = str_of(result) };
	va_list ap;

	va_start(ap, detail);
	f.detail = arena_vprintf(c->a, detail, ap);
	va_end(ap);
	f.remedy = arena_str(c->a, str_of(remedy));
	ARENA_APPEND(c->a, &c->found, f);
}

struct str finding_text(struct arena *a, const struct finding *f)
{
	return f->remedy.n ? arena_printf(a, "%.*s; remedy: %.*s", STR_ARG(f->detail),
	                                  STR_ARG(f->remedy))
	                   : f->detail;
}

int check_in_child(int (*attempt)(int arg, struct err *e), int arg, struct err *e)
{
	struct err outcome = { 0 };
	int fds[2], status = 0;
	ssize_t n;
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC))
		return err_sys(e, "make a pipe");
	auto_fd from = fds[0], to = fds[1];

	pid = fork();
	if (pid < 0)
		return err_sys(e, "fork");
	if (pid == 0) {
		if (attempt(arg, &outcome) == 0)
			outcome.code = 0;
		_exit(fd_write_all(to, &outcome, sizeof outcome) != 0);
	}
	fd_close(&to);
	n = fd_read_full(from, &outcome, sizeof outcome);
	waitpid(pid, &status, 0);
	if (n != sizeof outcome)
		return err_set(e, ECHILD, "the attempt ended with status %d",
		               proc_exit_code(status));
	return outcome.code ? err_set(e, outcome.code, "%s", outcome.msg) : 0;
}
