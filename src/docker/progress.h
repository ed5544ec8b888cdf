/* The progress of a pull, push, load or import (image/progress.h) on its way into an answer that has begun. All block. */
#ifndef DOCKER_PROGRESS_H
#define DOCKER_PROGRESS_H

#include "docker/docker.h"

#define PROGRESS_BROKE_OFF "the node role ended before it answered; it is not known whether this was done"

struct progress_passer {
	struct req *r;
	int  fd;                                      /* the caller's */
	bool patient;                                 /* a client that has ended its side may still listen */
	bool whole;
};

int progress_write(struct progress_passer *p, struct str got, struct err *e); /* what the caller has read of fd */
int progress_pass(struct progress_passer *p, struct err *e);   /* one read. 0: more may come, 1: it ended, -1 */
int progress_finish(struct progress_passer *p, struct err *e); /* all the rest, an error line where it broke off, and the answer's end */

#endif
