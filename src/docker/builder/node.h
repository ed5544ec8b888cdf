/* The node of a build, which has its files and runs its steps. That is the node that serves the
 * request, unless the account is in another group (model/node/group.h). Then this node only drives
 * the build, and pulls and downloads for it. Everything blocks. */
#ifndef DOCKER_BUILDER_NODE_H
#define DOCKER_BUILDER_NODE_H

#include "api/api.h"

struct build;

/* Empty for this node. */
static inline struct str build_node(struct req *r)
{
	return who(r)->build_node;
}

static inline struct str build_node_id(struct req *r)
{
	return build_node(r).n ? build_node(r) : api_of(r)->node_id;
}

/* An account gets the same node as long as that takes work, and so finds its cache again. */
int build_node_choose(struct req *r, struct err *e);
void build_node_set(struct req *r, struct str node); /* for a further request of a build */

/* api_node() and image_here() for the build's node. */
int build_ask(struct req *r, int op, const struct field *f, const void *in, const struct field *of,
              void *out, const int *fds, size_t nfds, int *got, size_t *ngot, int timeout_ms,
              struct err *e);
int build_image_here(struct req *r, struct str id, struct err *e);
/* The same for a step in the cache. Another node is not asked for one that it has reported. */
bool build_step_is_here(struct req *r, struct str id);
/* Returns the descriptor that the build's node answers with. */
int build_ask_stream(struct req *r, int op, const struct field *f, const void *in, struct err *e);

/* Makes the next image by OP_COMMIT or OP_BUILD_COPY. `call` is `in`, or its member `commit`. */
int build_make(struct build *b, int op, const struct field *f, const void *in,
               const struct pull_call *call, struct err *e);

#endif
