/* mknod(2) of the devices that every container has, as entrypoints call it to fill a chroot.
 *
 * A user namespace can make no device, and the overlay that it has mounted would open none. So the
 * exec agent makes a dangling symbolic link, and mounts a spare node from DEVICES_SPARE over it. It
 * has no rights outside the container. The mount ends with the container, so the next start finds
 * nothing usable there, and may make the device again. Until then it cannot be unlinked. */
#ifndef RUNTIME_SHIM_MKNOD_H
#define RUNTIME_SHIM_MKNOD_H

#include "runtime/shim/socketcall.h"

#define MKNOD_MAX 256 /* in one run of a container, since each is a mount */

/* In the shim: answers a CALL_MKNOD, as socketcall_forward() does. It leaves all other devices, and
 * callers who are not the container's root with CAP_MKNOD, to the kernel. `made` counts. */
void mknod_forward(int proc, int listener, const struct seccomp_call *c, int64_t uid_first,
                   unsigned *made, int relay);

/* In the agent: `dir` is the caller's root, or where a relative path begins. Returns 0 or an errno.
 */
int mknod_serve(const struct socketcall *call, int dir);

#endif
