/* What rules with `log` have seen. The kernel knows a rule by a tag. Pure. */
#ifndef FIREWALL_LOG_H
#define FIREWALL_LOG_H

#include "model/network/firewall.h"

#define FW_LOG_FLOWS_MAX 4096 /* for each network, address family and node */
#define FW_LOG_KEEP_MS   (INT64_C(24) * 3600 * 1000)
#define FW_LOG_SHOWN_MAX 1000 /* in a response */

/* The low bits of a tag. The others are the start of the rule's id. */
enum { FW_LOG_ALLOWED = 1, FW_LOG_INBOUND = 2, FW_LOG_FLAGS = 3 };

uint32_t fw_log_tag(const struct fwrule *rule); /* without flags; never 0 */
/* The rule with `log` that has this tag, or NULL. */
const struct fwrule *fw_log_rule(const struct fwrules *all, uint32_t tag);

/* Sorts the newest first, and drops all beyond FW_LOG_SHOWN_MAX. */
void fw_log_trim(struct fw_log *log);

#endif
