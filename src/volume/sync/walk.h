/* Lists files for a sync, in the same way on both sides. */
#ifndef VOLUME_SYNC_WALK_H
#define VOLUME_SYNC_WALK_H

#include "volume/sync/protocol.h"

#include <sys/stat.h>

#define SYNC_DEPTH_MAX 200

struct sync_walk {
	struct str root;     /* the path of the top entry */
	struct str excludes; /* as in .dockerignore, relative to the root */
	sync_entry_fn *each;
	void *ctx;
	/* Adds to the entry of a regular file; may be NULL. */
	void (*describe)(struct arena *a, int dir, const char *name, const struct stat *st,
	                 struct sync_message *entry);
	struct str base; /* if set, a directory above the root to which `excludes` are relative */
};

/* Calls w->each for `name` in `dir` and everything below it, parents first. Follows no link. Skips
 * sockets, pipes, devices, and whatever is absent or vanishes meanwhile. */
int sync_walk(const struct sync_walk *w, int dir, const char *name, struct err *e);

/* The SHA-256 of the rest of a file, in hex. It is empty, with errno, if that cannot be read. */
struct str sync_digest(struct arena *a, int fd);

#endif
