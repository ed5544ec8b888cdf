/* Commands for nodes that run triton's system image: verbs of `triton node`, and `triton netboot`.
 */
#ifndef TOOL_SYSTEM_H
#define TOOL_SYSTEM_H

#include "tool/admin.h"

int node_reboot(struct admin *c, char **word, struct err *e);
int node_poweroff(struct admin *c, char **word, struct err *e);
int node_upgrade(struct admin *c, char **word, struct err *e);

extern const char netboot_usage[];
extern const struct option netboot_options[];
int tool_netboot(int argc, char **argv);

#endif
