/* The container of one step, from its creation to its removal. Everything blocks. */
#ifndef DOCKER_BUILDER_RUN_H
#define DOCKER_BUILDER_RUN_H

#include "docker/builder/mounts.h"

/* The memory of a step for which nobody named a size (memory.c). */
struct step_memory {
	int64_t bytes;   /* its limit, where that is above its package's; 0: a size was named */
	bool by_account; /* the account's limit is what bounds it */
	bool is_counted; /* the account has a limit, and other steps may wait for this one */
};

/* Blocks while the account's other steps on this node have borrowed what its limit leaves. May
 * choose a smaller package in `host`. Errors: EPIPE. */
int step_memory_take(struct build *b, struct host_config *host, struct step_memory *m,
                     struct err *e);
void step_memory_give_back(struct build *b, struct step_memory *m); /* `m` may be zero */

/* For a step that was killed for memory: its limit, and what raises it. */
struct str step_memory_explain(struct build *b, const struct step_memory *m,
                               const struct container *c);

struct run {
	struct build *b; /* b->image is the container's */
	struct strs cmd, env;
	struct host_config host;
	struct run_mounts *mounts; /* acquired */
	int out;                   /* takes its standard output; -1: the client does */

	struct step_memory memory;
	struct container c; /* after the run: as it ended */
	int64_t code;
	char last_words[256]; /* the end of what the client was shown */
};

/* Runs it to its end. An exit code is no error. */
int run_step(struct run *run, struct err *e);
/* Only creates it. ENOTDIR: the image has a file at one of these paths of volumes. */
int run_check_volumes(struct run *run, const struct pairs *volumes, struct err *e);
int run_failed(const struct run *run, struct err *e); /* the exit code as an error */
/* Orders the removal, which goes on while the next steps run. */
int run_remove(struct run *run, struct err *e);
void run_release(struct run *run);
#define auto_run __attribute__((cleanup(run_release))) struct run

#endif
