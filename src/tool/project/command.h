/* `triton project` (docs/applications/projects.md). */
#ifndef TOOL_PROJECT_COMMAND_H
#define TOOL_PROJECT_COMMAND_H

#include "tool/options.h"

int tool_project(int argc, char **argv);
extern const char project_usage[];
extern const struct option project_options[];

#endif
