/* What a spec says of Compose's rules. Pure. */
#ifndef TOOL_DEPLOY_RULES_H
#define TOOL_DEPLOY_RULES_H

#include "codec/json_tree.h"
#include "model/compose_rules.h"

bool spec_has_rule(const struct json *spec, const char *rule);
/* Whether it needs more than the start of the service that the file calls `key`. */
bool spec_awaits_health(const struct json *spec, const char *key);
/* Takes out the labels that ask for the rules, which a spec of 0.6.0 lacks. */
void spec_drop_rules(struct arena *a, struct json *spec);

#endif
