/* Records of what containers used, each minute (node/telemetry/meter.h). */
#ifndef NODE_TELEMETRY_USAGE_H
#define NODE_TELEMETRY_USAGE_H

#include "node/node.h"

int  usage_open(struct node_role *n, struct err *e);  /* before anything can end */
void usage_ended(struct local *l, const struct runtime_event *ev, bool removed); /* before its shim goes and its end is reported */
void usage_removed(struct local *l);                  /* it did not run */
void usage_now(struct node_role *n);                  /* without waiting for the minute's end */

#endif
