/* The size of the conntrack table. Linux stops at 262,144 entries, however large the machine. */
#ifndef OS_NET_CONNTRACK_SIZE_H
#define OS_NET_CONNTRACK_SIZE_H

#include "os/tunable.h"

/* Raises the limit and the hash table to suit `memory` bytes; never lowers either. Works only in
 * the machine's first network namespace. ENOENT: nf_conntrack is not loaded yet. */
int conntrack_size_raise(const struct tunables *t, int64_t memory, struct err *e);

#endif
