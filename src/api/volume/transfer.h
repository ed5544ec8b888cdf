/* Drives the workers that copy trees (volume/copy/worker.h). The bytes do not pass through
 * the api role. Everything blocks. */
#ifndef API_TRANSFER_H
#define API_TRANSFER_H

#include "api/api.h"
#include "model/volume/migration.h"
#include "volume/copy/worker.h"

#define TRANSFER_STALL_MS 600000

struct transfer {
	struct req *r;
	struct transfer_call call;
	struct str source; /* the sender's node; empty: this one */
	int stream, control;
	int stall_ms;              /* of silence from the workers: ETIMEDOUT */
	struct copy_status status; /* the latest */
	/* Called each second while it waits; may be NULL. */
	int (*tick)(struct transfer *t, struct err *e);
	int64_t ticked_ms;
};

struct transfer transfer_of(struct req *r, struct transfer_call call);
void transfer_close_stream(struct transfer *t); /* ends the receiver */
void transfer_close(struct transfer *t);        /* ends the workers */
#define auto_transfer __attribute__((cleanup(transfer_close))) struct transfer

int transfer_start_receiver(struct transfer *t, struct str node,
                            struct err *e); /* sets t->stream */
int transfer_start_sender(struct transfer *t, int stream, struct err *e);
int transfer_wait(struct transfer *t, struct err *e); /* for a `finished` status */
int transfer_open(struct transfer *t, struct str target, struct err *e); /* all three */
int transfer_tick(struct transfer *t, struct err *e); /* t->tick, if that is due */
int transfer_pass(struct transfer *t, enum copy_order order, struct err *e);
int transfer_await(struct transfer *t, int fd, struct err *e); /* input, with ticks */
/* To t->stream. 1: the worker has stopped reading, and its answer says why. */
int transfer_send(struct transfer *t, struct str bytes, struct err *e);
int transfer_send_frame(struct transfer *t, const struct copy_frame *f, struct err *e);
int transfer_was_killed(struct err *e);

struct convergence {
	int passes;
	int64_t began_ms, took_ms;
};
/* Before each pass. They go on until one is short, or no shorter than the one before. */
bool transfer_goes_on(struct convergence *c);
int transfer_converge(struct transfer *t, int64_t *sent, struct err *e); /* adds to *sent */
/* Puts the receiver's trees in place, durably. */
int transfer_install(struct transfer *t, struct str node, struct err *e);

/* For a container whose hold has ended. Releases r's arena. `done` is for the error: "has moved".
 */
int transfer_await_start(struct req *r, struct str id, const char *done, int64_t until_ms,
                         struct err *e);

bool transfer_may_retry(const struct err *e);

/* --- freezer.c --- */

struct freezer {
	bool brief; /* set by the caller: it fails rather than exceed FREEZE_BRIEF_MS */
	struct frozen_node *nodes;
	size_t count;
	int64_t began_ms;    /* to freeze */
	struct str unfrozen; /* for people: a user that may still write, and why */
	bool exceeded;       /* it has failed for the length of the pause */
};

int64_t freezer_limit_ms(const struct freezer *f);
/* Sets `exceeded` and the error, which is EBUSY. `needed_ms` is 0 if it is unknown. */
int freezer_exceed(struct freezer *f, int64_t needed_ms, struct err *e);

/* For the writers of the transfer's files. The first does all that takes time and needs no pause.
 */
int freezer_prepare(struct freezer *f, const struct transfer *t, struct err *e);
void freezer_apply(struct freezer *f, struct arena *a);
/* Follows them in any case, and raises *frozen_ms. With `e`, it fails unless they have stayed
 * frozen. */
int freezer_thaw(struct freezer *f, struct arena *a, int64_t *frozen_ms, struct err *e);

#endif
