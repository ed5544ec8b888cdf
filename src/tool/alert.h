/* `triton alert`: where problems are sent. */
#ifndef TOOL_ALERT_H
#define TOOL_ALERT_H

#include "tool/options.h"

extern const char alert_usage[];
extern const struct option alert_options[];
int tool_alert(int argc, char **argv);

#endif
