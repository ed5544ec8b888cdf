/* Processes: clone3, pidfd, waiting, names. Linux 6.1. */
#ifndef OS_PROC_H
#define OS_PROC_H

#include "base/err.h"

#include <signal.h>
#include <stdint.h>
#include <sys/types.h>
#include <sys/wait.h>

/* clone3(2) like fork: 0 in the child, the pid here, -1 with `e`. `flags`: CLONE_NEW*, CLONE_PARENT. `cgroup` is a
 * directory of the unified hierarchy to be born in (CLONE_INTO_CGROUP), or -1. */
pid_t proc_clone(uint64_t flags, int cgroup, int *pidfd, struct err *e);

int proc_pidfd(pid_t pid, struct err *e);             /* pidfd_open(2) */
int proc_pidfd_getfd(int pidfd, int fd);              /* pidfd_getfd(2); -1 with errno */
int proc_pidfd_signal(int pidfd, int sig, struct err *e);

int proc_thread(void *(*run)(void *), void *arg);     /* a detached thread with a small stack; -1 with errno */

/* Exit status as a shell and Docker tell it: code, or 128 + signal. */
int proc_exit_code(int wait_status);

/* Name in ps: comm (15 bytes) and, where `title` fits into the memory of argv, the command line. */
void proc_set_name(const char *name);
void proc_keep_argv(int argc, char **argv);           /* once in main, so that proc_set_name may overwrite the command line */


/* Memory given back by a process that will do nothing for long. The pages that lie wholly in a static buffer: they read as zeroes again. */
void proc_trim(void *p, size_t n);
/* With one thread: those below the caller's frame. A fork has the pages of its parent's deepest call. */
void proc_trim_stack(void);

/* Who is ended when the machine has no memory left, from -1000 (never) to 1000 (first): proc(5), oom_score_adj. Its children have it, too. */
int  proc_oom_score(pid_t pid, int64_t adj, struct err *e);

/* For a process with a session of its own, which the kernel may schedule as a group: sched(7), autogroup. Without the right, nothing changes. */
void proc_set_nice(pid_t pid, int nice);
#define PROC_OOM_FIRST 1000                           /* what works with a client's bytes, before a tenant's container that is larger */

/* In a forked child: default dispositions of all signals, nothing blocked, no parent-death signal. */
void proc_reset_signals(void);

#endif
