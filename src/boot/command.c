#include "boot/command.h"

#include "codec/text.h"
#include "ipc/sandbox.h"
#include "os/caps.h"
#include "os/fd.h"
#include "os/proc.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>

#define QUOTED_MAX 300

const char *const *command_argv(struct arena *a, struct strs words)
{
	const char **argv = arena_new_n(a, const char *, words.n + 1);

	for (size_t i = 0; i < words.n; i++)
		argv[i] = arena_cstr(a, words.v[i]);
	return argv;
}

static int execute(const struct command *c, struct err *e)
{
	struct sandbox user = { .uid = c->uid, .gid = c->uid, .caps = c->caps };
	struct caps ambient = { c->caps, c->caps, c->caps, c->caps, c->caps };

	proc_reset_signals();
	if (dup2(c->errors, 2) < 0 || dup2(c->out, 1) < 0 || dup2(c->in, 0) < 0)
		return err_sys(e, "redirect %s", c->argv[0]);
	if (c->uid && (sandbox_enter(&user, e) || caps_set(&ambient, e)))
		return -1;
	execvp(c->argv[0], (char *const *)c->argv);
	return err_sys(e, "run %s", c->argv[0]);
}

pid_t command_start(const struct command *c, struct err *e)
{
	pid_t pid = fork();
	struct err why;

	if (pid)
		return pid < 0 ? err_sys(e, "start %s", c->argv[0]) : pid;
	execute(c, &why);
	fprintf(stderr, "%s\n", why.msg);
	_exit(127);
}

int command_wait(pid_t pid)
{
	int status;

	return pid < 0 || waitpid(pid, &status, 0) < 0 ? -1 : proc_exit_code(status);
}

/* Files in memory, not pipes: a daemon that the command leaves behind may keep them open. */
int command_capture(struct arena *a, const char *const *argv, const char *input,
                    const char **output, struct err *e)
{
	auto_fd in = memfd_create("input", MFD_CLOEXEC), out = memfd_create("output", MFD_CLOEXEC);
	struct command c = { .argv = argv, .in = in, .out = out, .errors = out };

	if (output)
		*output = "";
	if (in < 0 || out < 0 || pwrite(in, input, strlen(input), 0) < 0)
		return err_sys(e, "start %s", argv[0]);

	int status = command_wait(command_start(&c, e));
	size_t n = (size_t)lseek(out, 0, SEEK_END);
	char *text = arena_alloc(a, n + 1);

	if (status < 0 || pread(out, text, n, 0) < 0)
		return err_sys(e, "run %s", argv[0]);
	if (output)
		*output = text;
	if (status)
		err_set(e, EIO, "%s failed with status %d: %.*s", argv[0], status,
		        STR_ARG(text_value(str_of(n > QUOTED_MAX ? text + n - QUOTED_MAX : text))));
	return status;
}
