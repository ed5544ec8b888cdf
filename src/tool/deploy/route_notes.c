/* What a plan says about a route that comes to let more people in. */
#include "tool/deploy/deploy.h"

/* The route with the longest path that will get the requests for this one, or NULL. */
static const struct route_request *successor_find(struct arena *a, const struct plan *plan,
                                                  struct str host, struct str path)
{
	const struct route_request *best = NULL;

	for (size_t i = 0; i < plan->steps.n; i++) {
		const struct step *step = &plan->steps.v[i];
		struct route_requests all =
			spec_routes(a, step->action == ACTION_REMOVE ? NULL : step->spec);

		for (const struct route_request *r = all.v; r < all.v + all.n; r++)
			if (strs_has(&r->names, host) &&
			    path_is_within(arena_cstr(a, path), arena_cstr(a, r->options.path)) &&
			    (!best || r->options.path.n > best->options.path.n))
				best = r;
	}
	return best;
}

static void route_compare(struct deploy *d, const struct plan *plan,
                          const struct route_request *was)
{
	for (size_t i = 0; i < was->names.n; i++) {
		struct str host = was->names.v[i], path = was->options.path;
		const struct route_request *now = successor_find(d->a, plan, host, path);

		if (now && was->options.users.n && !now->options.users.n)
			note(&d->findings, "%.*s%.*s will no longer ask for a password",
			     STR_ARG(host), STR_ARG(path));
		if (now && was->options.allow.n && !now->options.allow.n)
			note(&d->findings, "%.*s%.*s will no longer be limited to some addresses",
			     STR_ARG(host), STR_ARG(path));
	}
}

void opened_routes_note(struct deploy *d, const struct plan *plan)
{
	JSON_EACH (spec, stack_last_specs(d->a, &d->dc.stack)) {
		struct route_requests all = spec_routes(d->a, spec);

		for (size_t i = 0; i < all.n; i++)
			if (all.v[i].options.users.n || all.v[i].options.allow.n)
				route_compare(d, plan, &all.v[i]);
	}
}
