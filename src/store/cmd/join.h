/* Names of nodes after a restore. */
#ifndef STORE_CMD_JOIN_H
#define STORE_CMD_JOIN_H

#include "store/cmd.h"

/* EBUSY: `n` took its name from a backup's node that is still listed. Whoever removes it by that
 * name probably means the other, and would delete the restored data. */
int node_check_no_namesake(struct command_env *c, const struct node *n, struct err *e);

#endif
