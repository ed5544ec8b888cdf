/* A build by BuildKit's rules: what plan.c, graph.c and sources.c share. */
#ifndef DOCKER_BUILDER_GRAPH_H
#define DOCKER_BUILDER_GRAPH_H

#include "base/map.h"
#include "docker/builder/build.h"
#include "docker/builder/task.h"

enum stage_state { STAGE_PENDING, STAGE_RUNNING, STAGE_DONE };

struct stage {
	const struct instruction *first, *end; /* from its FROM */
	struct str name, base, platform;
	struct stage *parent; /* the earlier stage that `base` names */
	bool needed;
	struct str recipe; /* see inline.c; "" unknown */
	bool deferred;     /* it is built only when a step waits for it */
	/* Under the graph's lock. */
	enum stage_state state;
	struct stage *waits_for;
	/* Its thread's own until it is done. */
	struct req r;
	struct build b;
	int depth; /* of stages that its thread began in the middle of others */
};

struct graph {
	struct build *main; /* read only while stages run, but for its reply */
	struct stage *stages, *target;
	size_t n;
	struct stage **order; /* the needed stages, each after those that it uses */
	size_t needed;
	struct pairs reads; /* context name ("": the main one) and path, as far as the text tells */
	struct task task;   /* cancels all stages */
	atomic_size_t memory;
	struct pairs imported; /* of the inline cache: read, digest */

	pthread_mutex_t reply_lock;
	pthread_mutex_t context_caches_lock;
	struct graph_context_cache *context_caches;
	struct graph_remote *remotes;

	pthread_mutex_t lock;
	pthread_cond_t changed;
	size_t workers;
	struct err error; /* the first */
	struct build_exit exit;
	struct pairs exported; /* as `imported` */
	struct arena exported_arena;
};

/* plan.c */
int graph_plan(struct graph *g, struct err *e);
struct stage *graph_find(const struct graph *g, struct str name_or_number);

/* graph.c. Blocks until the stage is built. */
int graph_await(struct build *b, struct stage *s, struct err *e);

/* inline.c. A read is "RECIPE/" and the digest of what is selected there. */
struct str inline_digest(struct arena *a, struct str before, struct str more);
int inline_import(struct graph *g, struct err *e);
bool inline_knows(const struct graph *g, const struct stage *s);
int inline_recall(struct build *b, struct str read, struct str *digest, struct err *e);
void inline_record(struct build *b, struct str read, struct str digest);
struct str inline_note(struct graph *g); /* for build_seal() */

/* sources.c */
const struct str *source_override(struct build *b, struct str name); /* by --build-context */
/* As build_source(), but `name` is not that of a stage. */
int source_external(struct build *b, struct str name, const struct strs *paths,
                    struct build_source *out, struct err *e);
void sources_release(struct graph *g);

#endif
