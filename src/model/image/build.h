/* What the builder tells its node about a RUN step besides the container's record. None of it is
 * stored or replicated, because it includes secrets. */
#ifndef MODEL_BUILD_H
#define MODEL_BUILD_H

#include "codec/field.h"

#define STEP_SOCKETS_MAX 8

enum step_mount_kind {
	STEP_CONTEXT = 1, /* `path` in the scratch root `source` */
	STEP_IMAGE,       /* `path` in the image with the id `source` */
	STEP_SECRET,      /* a file that contains `data` */
	STEP_SOCKET,      /* a new listening socket, which the reply carries */
	STEP_OWNER,       /* the owner and mode of the volume that the record mounts at `target` */
	STEP_NODE_GIT,    /* the node's git with what it needs, at their own paths. ENOPKG: none */
};

#define MODERN_COMMENT     "buildkit.dockerfile.v0" /* in the history, of a modern build's steps */
#define STEP_FORGOTTEN     "forgotten" /* in place of the digest by which builds found a step */
#define LABEL_BUILD_CACHE  "com.triton.build.cache" /* of a cache mount's volume: its id */
#define BUILD_CACHE_PREFIX "build-cache-"           /* of that volume's name */

/* Of an image: whether a modern build has made it as a step. */
static inline bool is_modern_step(struct str step, struct str comment)
{
	return step.n && str_is(comment, MODERN_COMMENT);
}

/* Of a volume. Docker's lists and prunes leave it out. */
static inline bool is_cache_mount(struct str name, const struct pairs *labels)
{
	return str_starts(name, STR(BUILD_CACHE_PREFIX)) &&
	       pairs_get(labels, STR(LABEL_BUILD_CACHE));
}

struct step_mount {
	uint32_t kind;
	struct str target, source, path, data;
	uint32_t uid, gid, mode;
	bool writable; /* context, image: the step gets a copy, which is discarded */
};

DEFINE_LIST(step_mounts, struct step_mount);

struct step_inputs {
	struct str account, build, container; /* build: the id of its scratch root */
	struct step_mounts mounts;
	struct strs env; /* NAME=secret */
	bool has_mounts; /* also if all of them are in the record */
	int64_t memory;  /* bytes, in place of its package's; 0: the package's */
	bool is_driven;  /* by another node, which gets connections in place of listening sockets */
	bool all_cpus;   /* no CPU quota; its weight stays */
};
extern const struct field step_inputs_fields[];

struct step_socket {
	struct str container;
	uint32_t number; /* among its mounts of the kind STEP_SOCKET */
};
extern const struct field step_socket_fields[];

#endif
