/* `triton node group` and `triton account group`. */
#ifndef TOOL_REGROUP_H
#define TOOL_REGROUP_H

#include "model/node/group.h"
#include "tool/admin.h"

int node_group(struct admin *c, char **word, struct err *e);
int account_group(struct admin *c, char **word, struct err *e);

/* Says what an account would miss in that group. */
void group_warn(struct admin *c, const char *group, bool is_operator);

/* For lists: its name, and the former one while work still leaves that. */
struct str group_shown(struct arena *a, struct str group, struct str former);

#endif
