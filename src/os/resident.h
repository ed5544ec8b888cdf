/* Keeping the binary in memory. */
#ifndef OS_RESIDENT_H
#define OS_RESIDENT_H

#include "base/err.h"

/* Locks its pages in the page cache, for all processes that run it, until the caller exits. Blocks
 * while they are read. */
int resident_lock_program(struct err *e);

#endif
