#include "firewall/log.h"

#include <stdlib.h>

#define TAG_DIGITS 8

uint32_t fw_log_tag(const struct fwrule *rule)
{
	struct str head = str_head(rule->id, TAG_DIGITS);
	char digits[TAG_DIGITS + 1] = "";

	bytes_copy(digits, head.p, head.n);
	return ((uint32_t)strtoul(digits, NULL, 16) & ~(uint32_t)FW_LOG_FLAGS) ?: FW_LOG_FLAGS + 1;
}

const struct fwrule *fw_log_rule(const struct fwrules *all, uint32_t tag)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].log && fw_log_tag(&all->v[i]) == (tag & ~(uint32_t)FW_LOG_FLAGS))
			return &all->v[i];
	return NULL;
}

static int newest_first(const void *a, const void *b)
{
	int64_t x = ((const struct fw_flow *)a)->last.ns, y = ((const struct fw_flow *)b)->last.ns;

	return (x < y) - (x > y);
}

void fw_log_trim(struct fw_log *log)
{
	if (log->flows.n)
		qsort(log->flows.v, log->flows.n, sizeof *log->flows.v, newest_first);
	if (log->flows.n > FW_LOG_SHOWN_MAX) {
		log->flows.n = FW_LOG_SHOWN_MAX;
		log->truncated = true;
	}
}
