/* `triton fwrule`: an account's firewall rules, and which containers they guard. */
#ifndef TOOL_FWRULE_H
#define TOOL_FWRULE_H

#include "tool/options.h"

extern const char fwrule_usage[];
extern const struct option fwrule_options[];

int tool_fwrule(int argc, char **argv);

#endif
