/* The files on the stick's TRITON partition. `dir` is where it is mounted. */
#ifndef BOOT_STICK_H
#define BOOT_STICK_H

#include "boot/conf.h"

/* triton.conf, the keys of *.pub, and the note of stick_remember(). All may be absent. */
int stick_read(struct arena *a, const char *dir, struct conf *c, struct err *e);

/* Notes that the data center exists, so that the next machine joins it and creates no twin. */
int stick_remember(struct arena *a, const char *dir, const char *datacenter, const char *ip,
                   const char *authority, struct err *e);

#endif
