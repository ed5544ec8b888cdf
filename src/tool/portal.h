/* `triton portal`. */
#ifndef TOOL_PORTAL_H
#define TOOL_PORTAL_H

#include "tool/options.h"

extern const char portal_usage[];
extern const struct option portal_options[];
int tool_portal(int argc, char **argv);

#endif
