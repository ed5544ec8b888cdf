/* The verbs of `triton node` that have files of their own. */
#ifndef TOOL_NODE_VERBS_H
#define TOOL_NODE_VERBS_H

#include "tool/admin.h"

int node_disk(struct admin *c, char **word, struct err *e);         /* disks.c */
int node_report_write(struct admin *c, char **word, struct err *e); /* node_report.c */

/* system.c: for nodes that run triton's system image. */
int node_reboot(struct admin *c, char **word, struct err *e);
int node_poweroff(struct admin *c, char **word, struct err *e);
int node_upgrade(struct admin *c, char **word, struct err *e);

#endif
