/* `triton retention`: how much of the services' logs is kept. */
#ifndef TOOL_RETENTION_H
#define TOOL_RETENTION_H

#include "tool/options.h"

extern const char retention_usage[];
extern const struct option retention_options[];
int tool_retention(int argc, char **argv);

#endif
