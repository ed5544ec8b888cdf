/* `triton metrics setup`: a certificate and a configuration for Prometheus. */
#ifndef TOOL_METRICS_H
#define TOOL_METRICS_H

#include "tool/options.h"

extern const char metrics_usage[];
extern const struct option metrics_options[];
int tool_metrics(int argc, char **argv);

#endif
