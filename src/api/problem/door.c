/* Problems of certificates, and of the door that serves them. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "base/map_values.h"
#include "model/door/door_dns.h"
#include "store/project/read.h"
#include "store/service/door_image.h"
#include "store/service/routes.h"

#define RENEWAL_LATE_NS    NS_PER_HOUR
#define SECRET_WARNING_NS  (14 * NS_PER_DAY)
#define EXPIRY_CRITICAL_NS (3 * NS_PER_DAY)
#define CA_WARNING_NS      (30 * NS_PER_DAY)
#define IMAGE_WARNING_NS   (90 * NS_PER_DAY)

static void report_expiry(struct problem_search *s, struct problem p, int64_t expires_ns,
                          struct str remedy)
{
	char date[RFC3339_MAX];

	if (expires_ns - s->now_ns < EXPIRY_CRITICAL_NS)
		p.level = PROBLEM_CRITICAL;
	problem_reportf(s, p, "it %s on %.*s; %.*s", expires_ns < s->now_ns ? "expired" : "expires",
	                STR_ARG(str_head(clock_rfc3339(expires_ns, date), 10)), STR_ARG(remedy));
}

static void check_acme(struct problem_search *s, const struct door *door, struct problem p,
                       const struct certificate *cert)
{
	/* An order counts as an attempt while it runs. A second one means that the first failed. */
	bool failing = cert->error.n || cert->attempts > 1;
	struct str cause = cert->error.n ? cert->error : STR("no door has completed an order");
	const char *next = next_order_text(s->a, cert->next_order, s->now_ns);
	struct str remedy = arena_printf(s->a,
	                                 "%.*s%s; check the name's DNS records and port 80, then "
	                                 "run `triton door renew %.*s`",
	                                 STR_ARG(cause), next, STR_ARG(p.name));

	if (cert->limited || str_contains(cert->error, ACME_RETRY_WORDS))
		remedy = arena_printf(
			s->a, "%.*s%s; wait for that, or name a secret in " LABEL_HTTP_CERTIFICATE,
			STR_ARG(cause), next);
	if (!door->acme.n)
		remedy = STR("ACME is off; name a secret in " LABEL_HTTP_CERTIFICATE);
	if (cert->chain.n && (failing || s->now_ns > cert->next_order.ns + RENEWAL_LATE_NS)) {
		report_expiry(s, p, cert->expires.ns,
		              arena_printf(s->a, "its renewal %s: %.*s",
		                           failing ? "has failed" : "is overdue", STR_ARG(remedy)));
	} else if (!cert->chain.n && (failing || !door->acme.n)) {
		problem_reportf(s, p, "there is none yet: %.*s", STR_ARG(remedy));
	}
}

static void check_secret(struct problem_search *s, struct problem p, const struct route *route)
{
	const struct certificate *cert = &route->certificate;
	bool exists = route->secret_key.n;
	struct str remedy = arena_printf(s->a, "put a new certificate into secret %.*s",
	                                 STR_ARG(route->secret));

	if (!exists || cert->secret_error.n) {
		problem_reportf(
			s, p, "%.*s; %.*s",
			STR_ARG((exists ? cert->secret_error : STR("its secret is missing"))),
			STR_ARG(remedy));
	} else if (cert->secret_expires.ns &&
	           cert->secret_expires.ns - s->now_ns < SECRET_WARNING_NS) {
		report_expiry(s, p, cert->secret_expires.ns, remedy);
	}
}

/* Many routes may name one file, so `seen` has those that were looked at. */
static void check_htpasswd(struct problem_search *s, const struct route *route, struct str secret,
                           struct map *seen)
{
	struct problem p = { route->account, STR("secret"), .name = secret };
	struct str key = htpasswd_problem_key(s->a, p.account, p.name), text;

	if (map_put(seen, key, s) || view_get_raw(s->t, s->a, key, &text, NULL) != 1)
		return;
	problem_reportf(s, p, "as the password file of %.*s%.*s: %.*s", STR_ARG(route->name),
	                STR_ARG(route->options.path), STR_ARG(text));
}

static void check_served(struct problem_search *s, const struct door *door,
                         const struct route *route, struct map *seen)
{
	struct problem p = { route->account, STR("route"), .name = route->name };
	struct str why = route_obstacle(route);

	if (!door->enabled)
		why = STR("the door is off; an operator turns it on with `triton door enable`");
	if (why.n && !map_put(seen, route->name, s))
		problem_reportf(s, p, "it is not served: %.*s", STR_ARG(why));
}

int find_certificate_problems(struct problem_search *s, struct err *e)
{
	struct problem p = { .kind = STR("certificate") };
	struct routes all = { 0 };
	auto_map files = { 0 };
	auto_map unserved = { 0 };

	if (door_read(s->t, s->a, &all.door, e) < 0)
		return -1;
	if (routes_read_of(s->t, s->a, s->account, &all, e))
		return -1;
	for (const struct route *route = all.v; route < all.v + all.n; route++) {
		check_served(s, &all.door, route, &unserved);
		if (!all.door.enabled)
			continue;
		for (size_t i = 0; route->served && i < route->users_files.n; i++)
			check_htpasswd(s, route, route->users_files.v[i].key, &files);
		if (!route->served || !route_needs_certificate(route) ||
		    str_eq(p.name, route->name))
			continue;
		p.account = route->account;
		p.name = route->name;
		if (route->secret.n)
			check_secret(s, p, route);
		else if (!route->certificate.name.n)
			problem_reportf(s, p, ROUTE_NO_WILDCARD);
		else
			check_acme(s, &all.door, p, &route->certificate);
	}
	if (all.door.enabled && all.of_api.name.n)
		check_acme(s, &all.door,
		           (struct problem){ .kind = p.kind, .name = all.of_api.name },
		           &all.of_api);
	return 0;
}

static struct str rollback_advice(struct problem_search *s, const struct route *route)
{
	auto_state_walk all = { .state = object_tree_of(s->t, s->a),
		                .prefix = key_prefix(s->a, KEY_PROJECT, route->account) };
	struct project_record p;
	struct err unknown;

	while (STATE_NEXT(&all, project_record_fields, &p, &unknown) > 0)
		if (p.previous && strs_has(&p.hosts, route->name))
			return arena_printf(
				s->a,
				". If a deploy has caused it, go back with `triton deploy "
				"--rollback -p %.*s`",
				STR_ARG(p.name));
	return STR("");
}

/* A site without a ready task is left to its service or container, which know the cause. */
int find_failing_sites(struct problem_search *s, struct err *e)
{
	struct routes all = { 0 };
	auto_map seen = { 0 };

	if (!view_count(s->t, problem_prefix(s, KEY_SITE_FAILING)))
		return 0;
	if (routes_read_of(s->t, s->a, s->account, &all, e))
		return -1;
	for (const struct route *route = all.v; route < all.v + all.n; route++) {
		struct str key = key_make(s->a, KEY_SITE_FAILING, route->account, route->name);
		struct problem p = { route->account, STR("route"), .name = route->name,
			             .level = PROBLEM_CRITICAL, .wait = WAIT_NONE };

		if (s->now_ns - view_get_number(s->t, key) < DOOR_FAILING_S * NS_PER_SECOND &&
		    route_ready(route) && !map_put(&seen, key, s))
			problem_reportf(
				s, p,
				"most of its answers have had a status of 5xx for a "
				"minute; see `triton door log %.*s` and its service's log%s",
				STR_ARG(route->name), rollback_advice(s, route).p);
	}
	return 0;
}

int find_closed_doors(struct problem_search *s, struct err *e)
{
	for (size_t i = 0; i < s->dc->nodes.n; i++) {
		const struct node_status *n = &s->dc->nodes.v[i];
		struct problem p = { .kind = STR("node"), .name = n->name };
		struct str closed = STR_NONE, behind = STR_NONE;

		if (view_get_raw(s->t, s->a, key_make(s->a, KEY_DOOR_PROBLEM, n->id), &closed, e) <
		            0 ||
		    view_get_raw(s->t, s->a, door_plan_problem_key(s->a, n->id), &behind, e) < 0)
			return -1;
		if (closed.n)
			problem_reportf(s, p, "the door does not start there: %.*s",
			                STR_ARG(closed));
		else if (behind.n)
			problem_reportf(s, p, "%.*s", STR_ARG(behind));
	}
	return 0;
}

int find_silent_name_servers(struct problem_search *s, struct err *e)
{
	struct nodes all = { 0 };
	bool any_is_public = false;
	struct door door;

	if (door_read(s->t, s->a, &door, e) ||
	    (door_dns_name(&door).n && view_nodes(s->t, s->a, &all, e)))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		any_is_public |= door_dns_address(n).n > 0;
		if (door_dns_is_silent(n))
			problem_reportf(
				s, (struct problem){ .kind = STR("node"), .name = n->name },
				"it does not answer for %.*s, since it cannot open port 53; "
				"stop the program that `ss -lntup sport = 53` shows there",
				STR_ARG(door.dns_name));
	}
	if (all.n && !any_is_public)
		problem_reportf(s, (struct problem){ .kind = STR("route"), .name = door.dns_name },
		                "no manager answers for it, since none has a public IPv4 address; "
		                "repeat `triton install` with their public addresses");
	return 0;
}

int find_old_door_image(struct problem_search *s, struct err *e)
{
	struct problem p = { .kind = STR("image"), .name = STR(DOOR_NAME) };
	struct door_image image;
	char date[RFC3339_MAX];

	if (door_image_read(s->t, s->a, &image, e))
		return -1;
	if (image.built.ns > 0 && s->now_ns - image.built.ns > IMAGE_WARNING_NS)
		problem_reportf(s, p,
		                "the door faces the Internet, and has had no security update since "
		                "%.*s; %s",
		                STR_ARG(str_head(clock_rfc3339(image.built.ns, date), 10)),
		                image.own ? "give `triton system add` a new image, and run `triton "
		                            "door enable`"
		                          : "build triton again (`make laptop`), and repeat "
		                            "`triton install` with that");
	return 0;
}

int find_expiring_ca(struct problem_search *s, struct err *e)
{
	int64_t expires_s = s->api->ca_expires;

	(void)e;
	if (expires_s && expires_s < (s->now_ns + CA_WARNING_NS) / NS_PER_SECOND)
		report_expiry(
			s, (struct problem){ .kind = STR("certificate"), .name = STR("authority") },
			expires_s * NS_PER_SECOND, STR("run `triton datacenter rotate`"));
	return 0;
}
