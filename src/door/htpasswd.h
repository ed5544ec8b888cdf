/* Password files as people save them, made fit for Apache's htpasswd. Pure. */
#ifndef DOOR_HTPASSWD_H
#define DOOR_HTPASSWD_H

#include "base/buf.h"
#include "base/err.h"

#define HTPASSWD_CHECK_CPU_S 2 /* a hash may ask for any number of rounds */

/* Adds the file's lines to `out` as USER:HASH, without comments, blanks or NUL. A line that cannot
 * work does not spoil the others, but the first one is described as an EINVAL. No message quotes
 * the file, which is a secret. The limit is DOOR_SECRET_MAX bytes. */
int htpasswd_clean(struct str file, struct buf *out, struct err *e);

#endif
