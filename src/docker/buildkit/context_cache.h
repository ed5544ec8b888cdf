/* Caches of clients' directories in scratch roots. A cache serves one build at a time and is kept
 * for a while afterwards, so the next build fetches only files whose size, time or mode differ.
 * The listings are in this process, so a restart drops all caches. Thread safe. */
#ifndef DOCKER_BUILDKIT_CONTEXT_CACHE_H
#define DOCKER_BUILDKIT_CONTEXT_CACHE_H

#include "base/list.h"
#include "docker/buildkit/filesync.h"
#include "docker/buildkit/session.h"
#include "docker/buildkit/status.h"

struct context_cache {
	struct list link;
	struct arena arena;
	struct str account, name, key, root;
	struct str version; /* changes with the files */
	struct file_list files;
	int64_t bytes, used_ns;
	int guard;
};

/* Blocks until the cache is current. The selection is that of filesync_begin(). */
struct context_cache *context_cache_get(struct req *r, struct session *s, struct str name,
                                        const struct strs *paths, struct str ignore,
                                        struct vertex *progress, struct err *e);
void context_cache_put(struct context_cache *m);

/* Calls `visit`, which must not block, for the account's idle caches. True removes the cache. */
void context_caches_visit(struct req *r, bool (*visit)(void *ctx, const struct context_cache *m),
                          void *ctx);

#endif
