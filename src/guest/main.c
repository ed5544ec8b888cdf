/* The guest program's entry, and its helpers for files and processes. */
#include "guest/guest.h"

#include <err.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

struct guest_text guest_read(int fd)
{
	struct guest_text text = { 0 };
	size_t room = 0;

	for (;;) {
		ssize_t n;

		if (text.n == room) {
			char *larger;

			room = 2 * room + 4096;
			larger = realloc(text.p, room + 1);
			if (!larger)
				break;
			text.p = larger;
		}
		n = read(fd, text.p + text.n, room - text.n);
		if (n < 0)
			break;
		text.n += (size_t)n;
		text.p[text.n] = 0;
		if (n == 0)
			return text;
	}
	free(text.p);
	return (struct guest_text){ 0 };
}

struct guest_text guest_read_file(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct guest_text text = { 0 };

	if (fd >= 0) {
		text = guest_read(fd);
		close(fd);
	}
	return text;
}

bool guest_write(int fd, const char *p, size_t n)
{
	for (ssize_t done; n; p += done, n -= (size_t)done) {
		done = write(fd, p, n);
		if (done < 0)
			return false;
	}
	return true;
}

bool guest_has_program(const char *path)
{
	return access(path, X_OK) == 0;
}

pid_t guest_fork(void)
{
	pid_t pid = fork();
	sigset_t none;

	if (pid < 0)
		warn("fork");
	if (pid)
		return pid;
	setsid();
	close(0);
	if (open("/dev/null", O_RDONLY) != 0)
		err(1, "/dev/null");
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	return 0;
}

pid_t guest_spawn(char *const argv[])
{
	pid_t pid = guest_fork();

	if (pid)
		return pid;
	signal(SIGPIPE, SIG_DFL);
	execvp(argv[0], argv);
	err(127, "%s", argv[0]);
}

int guest_run(char *const argv[])
{
	pid_t pid = guest_spawn(argv);
	int status;

	if (pid < 0 || waitpid(pid, &status, 0) < 0)
		return 127;
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

int main(int argc, char **argv)
{
	const char *slash = strrchr(argv[0], '/');

	return getpid() == 1 ? guest_init() : mdata_main(slash ? slash + 1 : argv[0], argc, argv);
}
