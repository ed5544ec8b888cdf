/* Running another program. For processes with one thread. */
#ifndef OS_SUBPROCESS_H
#define OS_SUBPROCESS_H

#include "base/arena.h"
#include "base/err.h"

#include <sys/types.h>

#define ARGV(...) ((const char *const[]){ __VA_ARGS__, NULL })
#define DEV_NULL  (-2) /* not -1, which a failed open() returns */

/* The program inherits what is left zero. No signal is blocked or ignored in it, except that
 * nohup(1) stays in effect. */
struct subprocess {
	const char *const *argv, *const *env; /* argv[0] is looked up in the PATH of `env` */
	int in, out, errors;                  /* descriptors, or DEV_NULL */
	const int *keep;                      /* close-on-exec descriptors that it gets too */
	size_t keep_count;
	unsigned timeout_s;            /* then it gets SIGALRM */
	int (*prepare)(struct err *e); /* runs in the child, just before the exec */
};

const char *const *subprocess_argv(struct arena *a, struct strs words);
/* Returns once the program runs. If it cannot be run, `e` says why and no child is left. */
pid_t subprocess_start(const struct subprocess *p, struct err *e);
/* Returns the exit status as a shell reports it, or -1, also if `pid` is -1. */
int subprocess_wait(pid_t pid);
/* Runs it on `input`, and returns its exit status or -1. `output` gets stdout and stderr. */
int subprocess_capture(struct arena *a, struct subprocess p, const char *input, struct str *output,
                       struct err *e);

#endif
