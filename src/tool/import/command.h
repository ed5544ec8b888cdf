/* `triton import`. */
#ifndef TOOL_IMPORT_COMMAND_H
#define TOOL_IMPORT_COMMAND_H

#include "tool/options.h"

int tool_import(int argc, char **argv);
extern const char import_usage[];
extern const struct option import_options[];

#endif
