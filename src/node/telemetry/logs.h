/* What the log drivers share with the audit log's sender. */
#ifndef NODE_TELEMETRY_LOGS_H
#define NODE_TELEMETRY_LOGS_H

#include "image/address.h"
#include "model/logdest.h"

/* A blocking socket whose sends time out. `most` and `own` are address_find()'s. Blocks. */
int logs_connect(const struct log_dest *dest, enum address_class most, bool own, struct err *e);

#endif
