/* Any bytes as an access rule: a refused rule allows nothing, and a role tag takes nothing away. */
#include "policy/policy.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct str rule = str_make(p, n);
	struct policy_role role = { STR("id"), STR("role"), { &rule, 1 } };
	struct policy_roles roles = { &role, 1 };
	struct policy_request q = {
		.user = STR("joe"),
		.action = STR("getmachine"),
		.resource.path = STR("/ann/machines/web"),
		.source_ip = STR("10.0.0.1"),
		.user_agent = STR("abc"),
	};
	struct err e;
	bool valid = policy_rule_check(rule, &e) == 0, untagged, tagged;

	if (n > POLICY_RULE_MAX || str_has_nul(rule) || !str_is_utf8(rule))
		return 0;
	untagged = policy_allows(&roles, &q);
	q.resource.role_tags = (struct strs){ &role.id, 1 };
	tagged = policy_allows(&roles, &q);
	if ((tagged && !valid) || (untagged && !tagged))
		abort();
	return 0;
}
