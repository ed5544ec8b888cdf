/* The setting audit-syslog: where all nodes send their audit logs. Pure. */
#ifndef MODEL_AUDIT_SYSLOG_H
#define MODEL_AUDIT_SYSLOG_H

#include "model/container/logdest.h"
#include "model/image/image.h"

/* tcp://HOST[:PORT] or udp://HOST[:PORT]; `out` borrows from it. EINVAL. */
int audit_syslog_parse(struct str url, struct log_dest *out, struct err *e);

#endif
