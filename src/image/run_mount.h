/* The value of RUN --mount (Dockerfile reference), after variables were replaced. Pure. */
#ifndef IMAGE_RUN_MOUNT_H
#define IMAGE_RUN_MOUNT_H

#include "base/arena.h"
#include "base/err.h"

#define RUN_MOUNT_MAX 4096 /* bytes */

enum run_mount_type { RUN_BIND, RUN_CACHE, RUN_TMPFS, RUN_SECRET, RUN_SSH };

/* With the defaults of its type. Only an ssh mount, and a secret with `env`, may lack a target. */
struct run_mount {
	enum run_mount_type type;
	struct str target, source, from, id, env;
	bool read_only, required;
	bool exclusive; /* sharing=locked or private */
	uint32_t uid, gid, mode;
	int64_t size; /* bytes; 0: the default */
};

/* Strings point into `text` or live in `a`. Errors: EINVAL. */
int run_mount_parse(struct arena *a, struct str text, struct run_mount *m, struct err *e);

#endif
