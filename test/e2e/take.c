/* Takes up from inside a container what the kernel counts for the whole machine, and holds it. Built static by 58-counts.sh; not part of the
 * product.
 *
 *   take aio|inotify|terminals|queues|signals|names N      says "ready" and how many it got */
#define _GNU_SOURCE
#include <fcntl.h>
#include <mqueue.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int aio(int i)       { unsigned long ctx = 0; (void)i; return (int)syscall(SYS_io_setup, 65536, &ctx); } /* at once what there is by default */
static int inotify(int i)   { (void)i; return inotify_init1(0); }
static int terminals(int i) { (void)i; return open("/dev/ptmx", O_RDWR | O_NOCTTY); }
static int signals(int i)   { (void)i; return sigqueue(getpid(), SIGRTMIN + 3, (union sigval){ 0 }); }

static int queues(int i)
{
	char name[16];

	snprintf(name, sizeof name, "/q%d", i);
	return (int)mq_open(name, O_RDWR | O_CREAT, 0600, NULL);
}

/* Below the working directory, each with a path of 50 KB: next to nothing on the disk. */
static int names(int i)
{
	char name[251];

	snprintf(name, sizeof name, "%0250d", i);
	for (int depth = 0; i == 0 && depth < 200; depth++)
		if (mkdir(name, 0755) || chdir(name))
			return -1;
	return i ? link("first", name) : (int)write(creat("first", 0644), "12345", 5);
}

static const struct { const char *name; int (*one)(int i); } kinds[] = {
	{ "aio", aio }, { "inotify", inotify }, { "terminals", terminals }, { "queues", queues }, { "signals", signals }, { "names", names },
};

int main(int argc, char **argv)
{
	int want = argc == 3 ? atoi(argv[2]) : 0, got = 0;
	struct rlimit files;
	sigset_t all;

	getrlimit(RLIMIT_NOFILE, &files);
	files.rlim_cur = files.rlim_max;
	setrlimit(RLIMIT_NOFILE, &files);
	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++)
		while (want && strcmp(argv[1], kinds[k].name) == 0 && got < want && kinds[k].one(got) >= 0)
			got++;
	printf("ready\n%d\n", got);
	fflush(stdout);
	for (;;)
		pause();
}
