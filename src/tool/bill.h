/* `triton bill` and `triton billing`; see commands.h. */
#ifndef TOOL_BILL_H
#define TOOL_BILL_H

#include "tool/options.h"

int tool_bill(int argc, char **argv);
int tool_billing(int argc, char **argv);

extern const char bill_usage[], billing_usage[];
extern const struct option bill_options[], billing_options[];

#endif
