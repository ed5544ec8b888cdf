/* Starting a container. */
#ifndef NODE_START_H
#define NODE_START_H

#include "node/node.h"

void start_begin(struct local *l, struct view_txn *t); /* or wait for its image: then the scan comes again */
void start_failed(struct local *l, int code, int exit_code, struct str sentence); /* code: errno; exit_code: as Docker's */
void start_attach_close(struct pending_attach *p);    /* of a client that attached before the start */
void start_attaches_close(struct local *l);           /* of all */
void start_attaches_late(struct local *l);            /* it runs now */

#endif
