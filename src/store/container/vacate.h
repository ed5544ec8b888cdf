/* A plain container leaves a node that is drained or shuts down only by a migration, so that it
 * keeps its files and its log. If that fails or takes too long, it stays. The same holds for
 * the tasks of store/service/task_files.h. Private to store/. */
#ifndef STORE_VACATE_H
#define STORE_VACATE_H

#include "store/cmd.h"

/* Begins that migration. EALREADY: one is under way. EAGAIN: the last one has just failed.
 * Otherwise the error says why the container cannot move. */
int container_vacate(struct command_env *c, const struct container *ct, const struct node *from,
                     struct err *e);
/* Aborts those that have not switched, when the node can wait no longer. */
int vacating_abort(struct command_env *c, struct str node, struct err *e);

#endif
