/* File descriptors: scoped closing, whole reads and writes, messages with descriptors over SOCK_SEQPACKET or
 * stream sockets. Blocking unless said. Everything is opened close-on-exec by whoever opens. */
#ifndef OS_FD_H
#define OS_FD_H

#include "base/err.h"
#include "base/fd.h"

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

int fd_write_all(int fd, const void *p, size_t n);    /* -1 with errno; retries EINTR and short writes; waits on EAGAIN */
/* The same at the end of a regular file, where pieces of zeros from FD_HOLE_MIN bytes on become holes: an archive of a few bytes can name any
 * number of zeros. fd_sparse_end() when all is written. */
#define FD_HOLE_MIN 4096
int fd_write_sparse(int fd, const void *p, size_t n);
int fd_sparse_end(int fd);
ssize_t fd_read_full(int fd, void *p, size_t n);      /* up to n bytes, less only at the end; -1 with errno */
int fd_nonblock(int fd, bool on);
bool fd_readable(int fd, int timeout_ms);             /* or closed; -1 waits for ever */
int fd_socket_pair(int type, int *ours, int *theirs, struct err *e); /* AF_UNIX; on failure it sets neither */
int fd_pipe_wide(int fds[2], struct err *e);          /* a pipe for bulk data: holds a megabyte where the kernel grants that */

/* Close all descriptors but 0, 1, 2 and those in `keep` (any order). */
void fd_close_others(const int *keep, size_t n);

#define FD_PASS_MAX 144                               /* the 128 mounts that a container may have, and its own; the kernel takes 253 (unix(7)) */

/* One message with up to FD_PASS_MAX descriptors. `fds` stay open here. MSG_NOSIGNAL. -1 with `e`. */
int fd_send(int sock, const void *msg, size_t n, const int *fds, size_t nfds, struct err *e);

/* One message into buf[cap]; the descriptors that came (close-on-exec) into fds[*nfds], *nfds is room and then
 * count. More descriptors than room, or a truncated message: EMSGSIZE, all closed. Returns the length; 0 is
 * the end of the connection. -1 with `e` (code EAGAIN on a non-blocking socket). */
ssize_t fd_recv(int sock, void *buf, size_t cap, int *fds, size_t *nfds, struct err *e);

#endif
