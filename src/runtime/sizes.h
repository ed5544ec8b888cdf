/* The disk usage of many containers or volumes, counted by one sandboxed child. */
#ifndef RUNTIME_SIZES_H
#define RUNTIME_SIZES_H

#include "model/op.h"
#include "runtime/runtime.h"

/* Starts the child, which writes one line to `out` for each name: the bytes of its files, or -1 if
 * the name is invalid or they cannot be counted. Does not block. */
int sizes_count(struct runtime *rt, const struct sizes_call *q, int out, struct err *e);

/* In a child of the node, which this confines. Writes an int64_t to `out` for each path, which
 * begins with "fs/": the bytes that its tree takes on the disk, or -1. */
void sizes_count_allocated(struct runtime *rt, struct str account, const struct strs *paths,
                           int out);

#endif
