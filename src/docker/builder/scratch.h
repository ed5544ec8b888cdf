/* Scratch roots: directories that this node keeps for a build, such as its context. The api role
 * has no file system, so it fills them with tar streams. Everything blocks. */
#ifndef DOCKER_BUILDER_SCRATCH_H
#define DOCKER_BUILDER_SCRATCH_H

#include "api/api.h"

typedef int scratch_fill_fn(void *ctx, int tar, struct err *e);

/* An empty root, which exists while the returned descriptor is open. */
int scratch_new(struct req *r, struct str *id, struct err *e);
int scratch_new_on(struct req *r, struct str node, struct str *id, struct err *e);
/* Unpacks what `fill` writes over the root's files. A device 0:0 deletes its path. */
int scratch_fill(struct req *r, struct str id, scratch_fill_fn *fill, void *ctx, struct err *e);
int scratch_fill_from_body(struct req *r, struct str id, struct err *e);
/* A regular file. From another node, the descriptor is a stream of its bytes. */
int scratch_open(struct req *r, struct str id, struct str path, struct err *e);
int scratch_open_on(struct req *r, struct str node, struct str id, struct str path, struct err *e);
/* A file of at most `max` bytes. 1, 0 if there is none, or -1. */
int scratch_read(struct req *r, struct str id, struct str path, size_t max, struct str *text,
                 struct err *e);
int scratch_take(struct req *r, int fd, struct str path, size_t max, struct str *text,
                 struct err *e); /* the same of one that is open */

#endif
