/* filters seccomp|socket: loads filters until the kernel refuses one, or some 40 MB, and keeps
 * them. Only for the machine of test/debian13/run. */
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define INSTRUCTIONS 4000
#define PER_PROCESS  3 /* a process can have only so many seccomp filters of that size */
#define FILTERS_MAX  600

static struct sock_filter code[INSTRUCTIONS];
static const struct sock_fprog program = { INSTRUCTIONS, code };

static int load(bool seccomp)
{
	if (seccomp)
		return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program);
	return setsockopt(socket(AF_INET, SOCK_DGRAM, 0), SOL_SOCKET, SO_ATTACH_FILTER, &program,
	                  sizeof program);
}

/* A child holds them. Returns whether it has loaded them all. */
static bool load_some(bool seccomp)
{
	char loaded = 0;
	int ends[2];

	if (pipe(ends))
		return false;
	if (fork() == 0) {
		while (loaded < PER_PROCESS && load(seccomp) == 0)
			loaded++;
		if (write(ends[1], &loaded, 1) == 1)
			pause();
		_exit(0);
	}
	close(ends[1]);
	return read(ends[0], &loaded, 1) == 1 && close(ends[0]) == 0 && loaded == PER_PROCESS;
}

int main(int argc, char **argv)
{
	int count = 0;

	if (argc != 2 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0))
		return 2;
	for (int i = 0; i < INSTRUCTIONS; i++)
		code[i] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
	while (count < FILTERS_MAX && load_some(strcmp(argv[1], "seccomp") == 0))
		count += PER_PROCESS;
	printf("%d filters\n", count);
	fflush(stdout);
	pause();
}
