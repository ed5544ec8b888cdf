/* Calls to a container's shim that do not block the loop. */
#ifndef NODE_ASK_H
#define NODE_ASK_H

#include "node/node.h"

/* `done` (may be NULL) is called once, from the loop, never from within shim_ask(): `e` NULL when the shim did it; *r is what it said in
 * any case. ENOENT, ECONNREFUSED, ESRCH: there is no shim any more; ETIMEDOUT. `fd` (-1: none) stays the caller's. l lives until then. */
typedef void ask_done_fn(struct local *l, void *ctx, const struct shim_reply *r, const struct err *e);
void shim_ask(struct local *l, const struct shim_call *c, int fd, ask_done_fn *done, void *ctx);
bool shim_gone(const struct err *e);                       /* what `done` was told: there is no shim any more, so no container either */
void shim_asks_take(struct local *l);                      /* what is answered already */

#endif
