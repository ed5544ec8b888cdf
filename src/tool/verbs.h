/* The verbs of `triton node` and `triton datacenter` that live in files of their own. */
#ifndef TOOL_VERBS_H
#define TOOL_VERBS_H

#include "tool/admin.h"

int node_disk(struct admin *c, char **word, struct err *e);         /* disks.c */
int node_report_write(struct admin *c, char **word, struct err *e); /* node_report.c */
int datacenter_rotate(struct admin *c, char **word, struct err *e); /* rotate.c */

/* system.c: for nodes that run triton's system image. */
int node_reboot(struct admin *c, char **word, struct err *e);
int node_poweroff(struct admin *c, char **word, struct err *e);
int node_upgrade(struct admin *c, char **word, struct err *e);

/* volume.c: `drain --move-data`, and a line for each thing that a drain leaves on the node. */
int node_evacuate(struct admin *c, const char *node, struct err *e);
int node_print_staying(struct admin *c, const char *node, struct err *e);

#endif
