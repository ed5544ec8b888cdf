/* Namespaces: user id maps and entering the namespaces of a process. */
#ifndef OS_NS_H
#define OS_NS_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define NS_ID_MAX     2147483647                      /* the highest id inside, as in Docker */
#define NS_RING_FIRST 2147435072u                     /* host ids: where the private ranges end */
#define NS_RING_SIZE  2147483648u

/* Ids 0..count-1 inside are the private host ids first... The host has too few ids to give each namespace its own up to NS_ID_MAX, so the high
 * ones lie on a ring that all share, each from a random place on it: the same id in two namespaces is two users to the kernel. */
struct ns_extent { uint32_t inside, outside, count; };
void ns_map_plan(uint32_t first, uint32_t count, uint64_t random, struct ns_extent map[3]); /* an extent may be empty */
bool ns_has_high_ids(pid_t pid);                      /* false also when it cannot be told */

/* Write such maps for the user namespace of `pid`. The caller has CAP_SETUID and CAP_SETGID in the parent namespace. Once per namespace. */
int ns_map_ids(pid_t pid, uint32_t first, uint32_t count, struct err *e);

/* What is id 0 in the user namespace of `pid`, seen from the caller's. */
int ns_first_id(pid_t pid, uint32_t *first, struct err *e);

/* /proc/<pid>/ns/<name> ("user", "net", "mnt"...) as a descriptor. */
int ns_open(pid_t pid, const char *name, struct err *e);

/* setns(2) by a pidfd with several CLONE_NEW* flags at once, or by a namespace descriptor (flags 0: any kind). */
int ns_enter(int fd, int flags, struct err *e);


/* A user namespace with that map that no process lives in: for idmapped mounts outside of a container's life. */
int ns_user_new(uint32_t first, uint32_t count, struct err *e);

#endif
