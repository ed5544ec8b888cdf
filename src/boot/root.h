/* The root file system of a booted machine. */
#ifndef BOOT_ROOT_H
#define BOOT_ROOT_H

#include "base/err.h"

#define ROOT_IMAGE "/root.sqfs" /* in the initrd */

/* Leaves the initrd, where pivot_root(2) and so containers cannot work, for the read-only image in
 * it, and mounts the kernel's file systems. */
int root_enter(struct err *e);

#endif
