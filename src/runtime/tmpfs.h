/* tmpfs mounts: a container's own (--tmpfs), and volumes of type tmpfs, which containers share.
 *
 * A shared one is the root of a mount namespace without processes. The shim of each container that
 * uses it keeps that namespace open, so the kernel frees it with its last user, it survives a
 * restart of the node, and it never shows in the host's mount table. To be found by the next user,
 * each shim holds a read lock on the volume's file "users", at the offset of its descriptor. */
#ifndef RUNTIME_TMPFS_H
#define RUNTIME_TMPFS_H

#include "runtime/runtime.h"

/* A new, detached tmpfs with the options of `m`. `mode` applies unless these name one. */
int tmpfs_new(const struct runtime_mount *m, mode_t mode, struct err *e);

/* Containers differ in their host ids, so sharing needs idmapped tmpfs mounts (Linux 6.3). */
bool tmpfs_can_share(void);

struct tmpfs_hold {
	struct tmpfs_hold *next;
	int users, ns;
};

/* The volume `m`, whose directory exists, as a detached mount with the ids of `userns` (-1: the
 * host's). It stays shared while this process keeps the descriptors that are added to `holds`. */
int tmpfs_volume_open(struct runtime *rt, struct arena *a, const struct runtime_mount *m,
                      int userns, struct tmpfs_hold **holds, struct err *e);
void tmpfs_release(struct tmpfs_hold *holds);

#endif
