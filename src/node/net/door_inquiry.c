#include "node/net/door_inquiry.h"

#include "base/map_values.h"

#include <stdio.h>

/* One that is being ordered anew needs no advice. */
static void consider(const struct certificate *cert, struct str last,
                     const struct certificate **first)
{
	if (cert->chain.n && !cert->attempts && str_cmp(cert->name, last) > 0 &&
	    (!*first || str_cmp(cert->name, (*first)->name) < 0))
		*first = cert;
}

static void consider_all(const struct routes *routes, struct str last,
                         const struct certificate **first)
{
	for (const struct route *route = routes->v; route < routes->v + routes->n; route++)
		if (route->served && !route->secret.n && route_needs_certificate(route)) {
			consider(&route->wildcard, last, first);
			consider(&route->certificate, last, first);
		}
}

static const struct certificate *first_after(const struct door_routes *routes, struct str last)
{
	const struct certificate *first = NULL;
	const struct account_routes *of;

	consider(&routes->common.of_api, last, &first);
	for (size_t at = 0; (of = map_next_value(&routes->accounts, &at));)
		consider_all(&of->routes, last, &first);
	return first;
}

bool inquiry_next(struct inquiry_round *round, const struct door_routes *routes, int64_t now_ms,
                  struct acme_inquiry *out)
{
	const struct door *door = &routes->common.door;
	const struct certificate *cert;

	if (now_ms < round->due_ms)
		return false;
	cert = door->enabled && door->acme.n ? first_after(routes, str_of(round->last)) : NULL;
	if (!cert) {
		*round = (struct inquiry_round){ .due_ms = now_ms + INQUIRY_PAUSE_MS };
		return false;
	}
	snprintf(round->last, sizeof round->last, "%.*s", STR_ARG(cert->name));
	*out = (struct acme_inquiry){ .name = cert->name,
		                      .directory = door->acme,
		                      .ca = door->acme_ca,
		                      .chain = cert->chain,
		                      .expires = cert->expires,
		                      .next_order = cert->next_order };
	return true;
}
