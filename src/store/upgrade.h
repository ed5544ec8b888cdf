/* The migrations of stored records. Each runs once, in the transaction that raises the record
 * format past it. Private to store/. */
#ifndef STORE_UPGRADE_H
#define STORE_UPGRADE_H

#include "store/cmd.h"

int records_upgrade(struct command_env *c, int64_t from, int64_t to, struct err *e);

#endif
