/* Extended attributes of open files (xattr(7)), for who copies files inside a user namespace. What a file system does not have, or that namespace may not read or
 * set, is left out, as Docker does; any other failure is one. */
#ifndef OS_XATTR_H
#define OS_XATTR_H

#include "base/arena.h"
#include "base/err.h"

int xattr_read_all(struct arena *a, int fd, struct pairs *out, struct err *e); /* added to `out` */
int xattr_write(int fd, const struct pair *x, struct err *e);

#endif
