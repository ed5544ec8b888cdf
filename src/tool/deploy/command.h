/* `triton deploy` (docs/applications/deploy.md). */
#ifndef TOOL_DEPLOY_COMMAND_H
#define TOOL_DEPLOY_COMMAND_H

#include "tool/options.h"

int tool_deploy(int argc, char **argv);
extern const char deploy_usage[];
extern const struct option deploy_options[];

#endif
