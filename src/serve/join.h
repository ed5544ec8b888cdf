/* Joining a data center, the side of the new machine. `serve` starts a child that is nobody and may only use the network; the
 * child asks the peer role of a node (POST /join over TLS whose authority the token pins) and hands back what it heard. The
 * authority's key comes sealed for this machine's key (codec/crypto/seal.h), so neither the child nor the other side's peer
 * role ever sees it. */
#ifndef ROLE_JOIN_H
#define ROLE_JOIN_H

#include "model/node/check.h"
#include "model/node/join.h"
#include "serve/datadir.h"
#include "serve/options.h"

/* Ask `o->join` and put the answer into the data directory; says on stdout what this node is called: --name, or `machine`, the host's
 * name. Blocks, at most a minute; without a token, until an operator accepts this machine.
 * Errors: one sentence: what the other side said, or why it could not be asked. */
struct serve;
int join(struct serve *s, struct str machine, struct str address, struct err *e);

/* POST /probe at `o->join`, from the address `source` unless that is empty. Sets q->dialled. ENOTSUP: that node is too busy. */
int join_probe(struct arena *a, const struct serve_options *o, struct probe_request *q, struct str source, struct probe_answer *out, struct err *e);

int role_join(int argc, char **argv);                 /* the child */

#endif
