/* docker-init, process 1 of a container run with --init: forwards signals to the container's
 * command, reaps orphans, and exits with the command's status.
 *
 * This is a separate program, embedded by reaper.c. It starts with all signals blocked and with
 * the command, whose pid is its argument, already its child. */
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>

int main(int argc, char **argv)
{
	pid_t command = argc == 2 ? (pid_t)strtol(argv[1], NULL, 10) : 0;
	sigset_t all;

	if (command <= 0)
		return 2;
	sigfillset(&all);
	for (;;) {
		int status, sig = sigwaitinfo(&all, NULL);

		if (sig > 0 && sig != SIGCHLD)
			kill(command, sig);
		for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;)
			if (pid == command)
				return WIFEXITED(status) ? WEXITSTATUS(status)
				                         : 128 + WTERMSIG(status);
	}
}
