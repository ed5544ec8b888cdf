/* The parts of the judge of write tracking; see judge.c. Any failure ends the program. */
#ifndef TEST_TRACKING_JUDGE_H
#define TEST_TRACKING_JUDGE_H

#include "os/fd.h"
#include "os/path.h"
#include "volume/copy/worker.h"

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>

#define NOBODY     65534
#define SECTOR     INT64_C(512)
#define FILE_BYTES ((emulated ? 2 : 5) * COPY_BLOCK)
#define RING_BYTES (emulated ? 32u << 10 : 512u << 10)
#define QUIET_FILE "again" /* its writer stays in the first block */

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define MUST(condition) \
	((condition) ? (void)0 : err(2, "%s:%d: %s (%s)", __FILE__, __LINE__, #condition, why.msg))

extern struct err why;
extern bool emulated;
extern int disk, tree; /* the directory on the file system under test, and the files in it */

static inline int64_t draw(int64_t below)
{
	return random() % below;
}

pid_t spawn(void); /* forks a child that ends with the judge */

/* --- writers.c --- */

void writers_start(int pause_us);
void writers_freeze(void);
void writers_thaw(bool all); /* or about half */
void writers_await(void);    /* while they are frozen: the writes that are still in flight */
void write_throttled(void);  /* returns while the writes are held up */
void write_scattered(int64_t requests);
void write_directly(const char *name, int64_t from, int times);

/* --- orders.c --- */

#define ORDERS_TREE "orders"

int orders_begin(void); /* makes those files anew, and returns their directory */
void orders_force(void (*pass)(void *ctx), void *ctx); /* changes each of them during that pass */

/* --- copies.c --- */

struct snapshot {
	struct arena arena;
	struct str manifest;
	struct packs packs;
	struct pairs truth; /* the names and bytes of the frozen files */
	int64_t archive_size, stored, borrowed;
	enum tracking tracking;
};

struct packer {
	pid_t pid;
	struct copy_stream stream;
	struct snapshot *result;
	bool failed, given_up; /* the former with `why`; it then ignores orders */
	bool may_repeat;       /* set by the caller: PACK_FINISH may leave it without a manifest */
};

extern pid_t tracker_pid;
/* These three are of the copies that start from now on. */
extern uint32_t confirm_ms;
extern struct str tree_name;
extern const struct snapshot *lender; /* makes them backups that share its packs; may be NULL */
void tracker_end(bool kill);
bool tracker_has_resigned(void);

struct packer packer_start(const struct snapshot *previous, bool audits);
void packer_order(struct packer *p, enum pack_order order, int limit_ms);
void packer_end(struct packer *p);

void snapshot_free(struct snapshot *s); /* and the packs that no other has */
/* Into that directory below the current one, which with a `base` holds that snapshot. */
void snapshot_restore(const struct snapshot *s, const struct snapshot *base, const char *name);

struct mover {
	pid_t sender, receiver;
	int control;
};

struct mover mover_start(const char *name);
int64_t mover_pass(struct mover *m, enum copy_order order); /* returns the bytes sent */
bool mover_check(struct mover *m);                          /* false with `why` */
void mover_end(struct mover *m);

#endif
