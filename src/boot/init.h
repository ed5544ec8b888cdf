/* Process 1 of a machine that boots triton's own system image (docs/boot.md). */
#ifndef BOOT_INIT_H
#define BOOT_INIT_H

#include "base/err.h"

#define ROOT_IMAGE "/root.sqfs" /* in the initrd */

int boot_init(int argc, char **argv);

/* The forced SSH command for the keys of triton.conf. */
int boot_login(int argc, char **argv);

/* Leaves the initrd, where pivot_root(2) and so containers cannot work, for the read-only image in
 * it, and mounts the kernel's file systems. */
int root_enter(struct err *e);

#endif
