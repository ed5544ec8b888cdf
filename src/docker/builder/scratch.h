/* Scratch roots: directories that this node keeps for a build, such as its context. The api role
 * has no file system, so it fills them with tar streams. Everything blocks. */
#ifndef DOCKER_BUILDER_SCRATCH_H
#define DOCKER_BUILDER_SCRATCH_H

#include "api/api.h"

typedef int scratch_fill_fn(void *ctx, int tar, struct err *e);

/* An empty root, which exists while the returned descriptor is open. */
int scratch_new(struct req *r, struct str *id, struct err *e);
/* Unpacks what `fill` writes over the root's files. A device 0:0 deletes its path. */
int scratch_fill(struct req *r, struct str id, scratch_fill_fn *fill, void *ctx, struct err *e);
int scratch_fill_from_body(struct req *r, struct str id, struct err *e);
int scratch_open(struct req *r, struct str id, struct str path, struct err *e); /* a regular file */
/* A file of at most `max` bytes. 1, 0 if there is none, or -1. */
int scratch_read(struct req *r, struct str id, struct str path, size_t max, struct str *text,
                 struct err *e);

#endif
