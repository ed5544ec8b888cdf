/* `triton node disk`. */
#ifndef TOOL_DISKS_H
#define TOOL_DISKS_H

#include "model/admin.h"
#include "tool/admin.h"

int node_disk(struct admin *c, char **word, struct err *e);

#endif
