/* What a container sees of memory, CPUs and time: files over those of /proc and /sys (os/fuse.h), and the numbers for
 * sysinfo(2) (responder.h). Served by the container's shim, from its birth on; nothing happens while nobody reads. The files have
 * a thread: sendfile(2) from them into the container's output holds that pipe until the file is read, and whoever reads the pipe
 * waits meanwhile, non-blocking or not. */
#ifndef RUNTIME_SHIM_PROCVIEW_H
#define RUNTIME_SHIM_PROCVIEW_H

#include "os/fuse.h"
#include "runtime/runtime.h"
#include "runtime/shim/procview_text.h"

#include <pthread.h>

struct procview {
	struct fuse     fuse;
	struct runtime *rt;
	char            id[65];
	int64_t         boot_ns;                      /* the container's boot time on our CLOCK_BOOTTIME */
	bool            threaded;
	pthread_mutex_t lock;                         /* of what follows */
	struct procview_numbers numbers;
	struct procview_memory  memory;
	int64_t         read_ns;                      /* of the numbers: those of a few milliseconds ago will do */
};

/* Returns the mount that init takes the files from, or -1: then there are no files, and calls are answered all the same. */
int  procview_open(struct procview *v, struct runtime *rt, const struct runtime_spec *s, struct err *e);
int  procview_thread(struct procview *v, pid_t init, struct err *e); /* from now on a thread with the rights of this one serves the files */
int  procview_wait(struct procview *v, int fd, int timeout_ms); /* until `fd` is readable; serves the files until then if no thread does. 1, 0 timeout, -1 with errno */

/* For any thread. */
void    procview_read_sysinfo(struct procview *v, struct sysinfo *out);
int64_t procview_memory_limit(struct procview *v);    /* bytes; 0: not known */

/* In init, whose root is the container's: put the files over those of /proc and /sys. */
int  procview_attach(int mount, struct err *e);

#endif
