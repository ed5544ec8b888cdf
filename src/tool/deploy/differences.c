/* Where a service will not do what it did under Compose. The plan says so once, when it is new. */
#include "tool/deploy/deploy.h"

static bool may_be_restarted(const struct json *spec)
{
	return spec_has_rule(spec, RULE_HELPER) &&
	       !json_is(spec, "TaskTemplate/RestartPolicy/Condition", "none");
}

void differences_note(struct deploy *d, const struct plan *plan)
{
	struct strs keys = { 0 };

	for (const struct step *s = plan->steps.v; s < plan->steps.v + plan->steps.n; s++)
		if (may_be_restarted(s->spec) && !may_be_restarted(json_at(s->present, "Spec")))
			strs_add(d->a, &keys, str_of(spec_key(s->spec)));
	if (keys.n)
		note(&d->findings,
		     "%s: a service that fails after it has stayed up is restarted; if it must run "
		     "only once, write `restart: \"no\"`",
		     words_join(d->a, keys));
}
