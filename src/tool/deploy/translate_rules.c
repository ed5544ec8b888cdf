/* The labels that give a service Compose's rules (model/project/compose_rules.h). */
#include "tool/deploy/translate.h"

#include "base/find.h"

static bool is_required(const struct translation *t)
{
	JSON_EACH (other, json_at(t->project->compose, "services")) {
		const struct json *on = json_member(json_at(other, "depends_on"), t->key);

		if (on && !json_is(on, "required", "false"))
			return true;
	}
	return false;
}

static bool is_public(const struct translation *t)
{
	return json_has(t->spec, "EndpointSpec/Ports") || spec_hosts(t->a, t->spec).n;
}

/* A helper may have the image of a server, but then with a command of its own. */
static bool is_server(const struct translation *t)
{
	return is_public(t) || json_has(t->spec, "Labels/" LABEL_READY_PORT) ||
	       json_has(t->from, "healthcheck/test") || is_depended_on(t, "service_healthy") ||
	       (json_first(json_at(t->image, "Config/ExposedPorts")) &&
	        !json_has(t->from, "command") && !json_has(t->from, "entrypoint"));
}

static bool is_helper(const struct translation *t)
{
	return (!json_has(t->from, "restart") || json_is(t->from, "restart", "no")) &&
	       !json_has(t->from, "deploy/restart_policy") && !spec_is_job(t->spec) &&
	       !is_server(t);
}

void translate_rules(struct translation *t)
{
	const struct {
		const char *name;
		bool holds;
	} rules[] = {
		{ RULE_COMPOSE, true },
		{ RULE_BACKOFF, !json_at(t->from, "deploy/restart_policy/delay") },
		{ RULE_FREE_ORDER,
		  !json_has(t->from, "deploy/update_config/order") && !is_public(t) },
		{ RULE_IMAGE_CHECK,
		  !json_has(t->from, "healthcheck") && !is_depended_on(t, "service_healthy") },
		{ RULE_HELPER, is_helper(t) },
		{ RULE_OPTIONAL,
		  is_depended_on(t, NULL) && !is_required(t) && !spec_hosts(t->a, t->spec).n },
	};

	for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
		if (rules[i].holds)
			list_extend(t, SPEC_RULES, rules[i].name);
	JSON_EACH (on, json_at(t->from, "depends_on"))
		if (json_is(on, "condition", "service_healthy"))
			list_extend(t, SPEC_AWAITS, on->name);
	if (!t->project->is_copy) /* in `docker exec`, that name means the original */
		json_put(t->a, t->spec, "Labels/" LABEL_DEPLOY_CONTAINER,
		         json_at(t->from, "container_name"));
}
