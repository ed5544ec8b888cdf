/* `triton accesskey`; see commands.h. */
#ifndef TOOL_ACCESSKEY_H
#define TOOL_ACCESSKEY_H

#include "tool/options.h"

int tool_accesskey(int argc, char **argv);

extern const char accesskey_usage[];
extern const struct option accesskey_options[];

#endif
