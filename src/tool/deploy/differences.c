/* Where a service will not do what it did under Compose. Each is told once, when it is new. */
#include "tool/deploy/deploy.h"

static bool has_dependencies(const struct json *spec)
{
	return json_has(spec, SPEC_AFTER);
}

static bool may_end(const struct json *spec)
{
	return spec_runs_once(spec) || spec_has_rule(spec, RULE_HELPER);
}

static bool may_be_restarted(const struct json *spec)
{
	return spec_has_rule(spec, RULE_HELPER) &&
	       !json_is(spec, "TaskTemplate/RestartPolicy/Condition", "none");
}

static const struct difference {
	bool (*holds)(const struct json *spec);
	const char *text;
} differences[] = {
	{ has_dependencies, "`docker compose run` needs --no-deps, unlike `triton service run`" },
	{ may_end, "`docker compose restart` skips a service that has ended with 0; "
	           "`docker service update --force` runs it again" },
	{ may_be_restarted, "a service that fails after it has stayed up is restarted; if it must "
	                    "run only once, write `restart: \"no\"`" },
	{ 0 },
};

void differences_note(struct deploy *d, const struct plan *plan)
{
	for (const struct difference *it = differences; it->holds; it++) {
		struct strs keys = { 0 };

		for (const struct step *s = plan->steps.v; s < plan->steps.v + plan->steps.n; s++)
			if (it->holds(s->spec) && !it->holds(json_at(s->present, "Spec")))
				strs_add(d->a, &keys, str_of(spec_key(s->spec)));
		if (keys.n)
			note(&d->findings, "%s: %s", words_join(d->a, keys), it->text);
	}
}
