/* `triton recover`: makes a stopped survivor the only voter. See replica/recovery.h. */
#ifndef TOOL_RECOVER_H
#define TOOL_RECOVER_H

#include "tool/options.h"

int tool_recover(int argc, char **argv);
extern const char recover_usage[];
extern const struct option recover_options[];

#endif
