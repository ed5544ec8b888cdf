/* What fuzzers share. A function __wrap_NAME in a fuzzer, or in a part that the Makefile gives it, takes the place of the program's NAME (ld(1), --wrap). */
#ifndef FUZZ_PARTS_FUZZ_H
#define FUZZ_PARTS_FUZZ_H

#include "base/arena.h"
#include "base/err.h"
#include "os/fd.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

/* What no input may make untrue; else a sentence and the end. */
#define HOLDS(condition, ...) ((condition) ? (void)0 : (fprintf(stderr, "BROKEN: " __VA_ARGS__), fputc('\n', stderr), abort()))
#define MUST(call, e) HOLDS((call) != -1, "%s: %s", #call, (e).msg)

/* A file without a name that holds `text`, at its beginning. The caller closes it. */
static inline int file_of(struct str text)
{
	int fd = memfd_create("fuzz", MFD_CLOEXEC);

	HOLDS(pwrite(fd, text.p, text.n, 0) == (ssize_t)text.n, "no file in memory");
	return fd;
}

static inline struct str file_text(struct arena *a, int fd)
{
	size_t n = (size_t)lseek(fd, 0, SEEK_END);
	char *p = arena_alloc(a, n);

	HOLDS(pread(fd, p, n, 0) == (ssize_t)n, "a file in memory cannot be read");
	return str_make(p, n);
}

/* Among the first 24, which is where a leak begins. */
static inline int open_fds(void)
{
	int n = 0;

	for (int fd = 3; fd < 24; fd++)
		n += fcntl(fd, F_GETFD) >= 0;
	return n;
}

#endif
