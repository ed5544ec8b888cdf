/* Mirrors of clients' directories in scratch roots. A mirror serves one build at a time and is kept
 * for a while afterwards, so the next build fetches only files whose size, time or mode differ.
 * The listings are in this process, so a restart drops all mirrors. Thread safe. */
#ifndef DOCKER_BUILDKIT_MIRROR_H
#define DOCKER_BUILDKIT_MIRROR_H

#include "base/list.h"
#include "docker/buildkit/filesync.h"
#include "docker/buildkit/session.h"
#include "docker/buildkit/status.h"

struct mirror {
	struct list link;
	struct arena arena;
	struct str account, name, key, root;
	struct str version; /* changes with the files */
	struct file_list files;
	int64_t bytes, used_ns;
	int guard;
};

/* Blocks until the mirror is current. The selection is that of filesync_begin(). */
struct mirror *mirror_get(struct req *r, struct session *s, struct str name,
                          const struct strs *paths, struct str ignore, struct vertex *progress,
                          struct err *e);
void mirror_put(struct mirror *m);

/* Calls `visit`, which must not block, for the account's idle mirrors. True removes the mirror. */
void mirrors_visit(struct str account, bool (*visit)(void *ctx, const struct mirror *m), void *ctx);

#endif
