/* --init: puts docker-init (reaper_main.c) in front of the container's command.
 *
 * The container may look into its process 1, write to /proc/1/fd/1 and trace it. So that process
 * has the command's own rights, and runs a fresh program with nothing of the node in its memory. */
#include "runtime/parts.h"

#include "os/mount.h"
#include "os/path.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

#define NAME "docker-init"

static const unsigned char reaper_program[] = {
#embed "docker-init"
};

int reaper_prepare(struct reaper *r, struct err *e)
{
	struct str program = str_make((const char *)reaper_program, sizeof reaper_program);

	r->mount = mount_new("tmpfs", NULL, 0, MOUNT_NOSUID | MOUNT_NODEV, e);
	if (r->mount < 0 || path_write(r->mount, NAME, program, 0555, false, e))
		return err_wrap(e, "--init");
	return pipe2(r->gate, O_CLOEXEC) ? err_sys(e, "--init: make a pipe") : 0;
}

/* The command gets its own process group, so that ^C does not reach it twice. */
static int start_command(struct reaper *r, struct err *e)
{
	sigset_t none;
	char byte;

	close(r->gate[1]);
	if (read(r->gate[0], &byte, 1) < 0 || setpgid(0, 0) ||
	    (isatty(0) && tcsetpgrp(0, getpid())))
		return err_sys(e, "--init: start the command");
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	return 0;
}

int reaper_fork(struct reaper *r, char **env, struct err *e)
{
	char number[16], *argv[] = { NAME, number, NULL };
	sigset_t all;
	pid_t command;

	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	command = fork();
	if (command < 0)
		return err_sys(e, "--init: fork");
	if (command == 0)
		return start_command(r, e);
	snprintf(number, sizeof number, "%d", command);
	syscall(SYS_execveat, r->mount, NAME, argv, env, 0);
	err_sys(e, "--init: execute " NAME);
	kill(command, SIGKILL);
	return -1;
}
