/* `triton service`: what a deploy needs and the docker command lacks. */
#ifndef TOOL_SERVICE_H
#define TOOL_SERVICE_H

#include "tool/options.h"

extern const char service_usage[];
extern const struct option service_options[];
int tool_service(int argc, char **argv);

#endif
