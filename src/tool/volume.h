/* `triton volume`: what the docker command has no words for. */
#ifndef TOOL_VOLUME_H
#define TOOL_VOLUME_H

#include "tool/admin.h"

extern const char volume_usage[];
extern const struct option volume_options[];

int tool_volume(int argc, char **argv);
int node_evacuate(struct admin *c, const char *node, struct err *e); /* drain --move-data */
/* Prints a line for each thing that a drain leaves on the node. */
int node_print_staying(struct admin *c, const char *node, struct err *e);

#endif
