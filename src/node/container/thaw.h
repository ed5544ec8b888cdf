/* Sees to it that no container stays frozen by accident. Nothing blocks. */
#ifndef NODE_THAW_H
#define NODE_THAW_H

#include "node/node.h"

/* Call before freezing. After an error nothing thaws the container if this process dies. */
int thaw_watch(struct local *l, struct err *e);
/* It runs again, or stays frozen because its owner has paused it. */
void thaw_forget(struct local *l);

/* A pause for a commit or an instance's snapshot ends by itself when nobody reads the files: the
 * api role that asked for it may be gone. EAGAIN: it has ended already. */
int thaw_reader_begin(struct local *l, struct err *e);
void thaw_reader_end(struct local *l);

#endif
