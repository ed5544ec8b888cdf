#include "node/network/door_inquiry.h"

#include "base/map_values.h"

#include <stdio.h>

typedef bool certificate_filter(const struct certificate *cert);

struct search {
	certificate_filter *wanted;
	struct str after;
	const struct certificate *first;
};

static void consider(struct search *s, const struct certificate *cert)
{
	if (s->wanted(cert) && str_cmp(cert->name, s->after) > 0 &&
	    (!s->first || str_cmp(cert->name, s->first->name) < 0))
		s->first = cert;
}

static void consider_all(struct search *s, const struct routes *routes)
{
	for (const struct route *route = routes->v; route < routes->v + routes->n; route++)
		if (route->served && !route->secret.n && route_needs_certificate(route)) {
			consider(s, &route->wildcard);
			consider(s, &route->certificate);
		}
}

/* NULL at the end of the round. */
static const struct certificate *round_advance(struct inquiry_round *round,
                                               const struct door_routes *routes,
                                               certificate_filter *wanted)
{
	struct search s = { wanted, .after = str_of(round->last) };
	const struct account_routes *of;

	if (!routes->common.door.enabled || !routes->common.door.acme.n)
		return NULL;
	consider(&s, &routes->common.of_api);
	for (size_t at = 0; (of = map_next_value(&routes->accounts, &at));)
		consider_all(&s, &of->routes);
	if (s.first)
		snprintf(round->last, sizeof round->last, "%.*s", STR_ARG(s.first->name));
	return s.first;
}

/* One that is being ordered anew needs no advice. */
static bool is_issued(const struct certificate *cert)
{
	return cert->chain.n && !cert->attempts;
}

bool inquiry_next(struct inquiry_round *round, const struct door_routes *routes, int64_t now_ms,
                  struct acme_inquiry *out)
{
	const struct door *door = &routes->common.door;
	const struct certificate *cert;

	if (now_ms < round->due_ms)
		return false;
	cert = round_advance(round, routes, is_issued);
	if (!cert) {
		*round = (struct inquiry_round){ .due_ms = now_ms + INQUIRY_PAUSE_MS };
		return false;
	}
	*out = (struct acme_inquiry){ .name = cert->name,
		                      .directory = door->acme,
		                      .ca = door->acme_ca,
		                      .chain = cert->chain,
		                      .expires = cert->expires,
		                      .next_order = cert->next_order };
	return true;
}

static bool awaits_self_check(const struct certificate *cert)
{
	return certificate_may_hasten(cert) && !cert->reached && !door_host_is_wildcard(cert->name);
}

bool self_check_next(struct inquiry_round *round, const struct door_routes *routes, int64_t now_ms,
                     struct str *name)
{
	const struct certificate *cert;

	if (now_ms < round->due_ms)
		return false;
	cert = round_advance(round, routes, awaits_self_check);
	if (cert)
		*name = cert->name;
	else if (round->last[0])
		*round = (struct inquiry_round){ .due_ms = now_ms + SELF_CHECK_PAUSE_MS };
	return cert != NULL;
}
