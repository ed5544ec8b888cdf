#include "tool/deploy/sites.h"

#include "base/clock.h"
#include "http/resolve.h"
#include "model/compose_rules.h"
#include "model/route_labels.h"

#include <errno.h>
#include <sys/param.h>

#define CONNECT_MS    3000
#define GLANCE_MS     5000  /* for the old version's answer */
#define ERROR_MS      3000  /* for which an error must last */
#define GATEWAY_SHARE 4     /* of the time limit, for 502 to 504 from a site that has answered */
#define ROUTE_MS      10000 /* for a new route to reach the door */
#define RETRY_MS      500
#define REDIRECTS_MAX 5
#define LAST_LINES    "20"

struct site {
	const struct step *step;
	struct str host, path; /* to ask for */
	struct str route;      /* HOST/PATH */
	bool guarded;          /* the door itself may turn the request away */
};

struct sites {
	struct str door;         /* its address, or the name of a node */
	const struct json *down; /* the names of nodes */
	LIST_OF(struct site) all;
};

enum verdict { SITE_ANSWERS, SITE_FAILS, SITE_LOOPS, SITE_UNKNOWN };

struct answer {
	enum verdict verdict;
	int status; /* 0: there was none */
	bool unrouted;
	struct err why;
};

/* --- which there are --- */

static void sites_add(struct arena *a, const struct step *step, const struct json *spec,
                      struct sites *out)
{
	struct str path = str_of(json_text(spec, "Labels/" LABEL_READY_PATH));
	struct route_requests routes = spec_routes(a, spec);

	if (str_is(path, "none") || spec_is_job(spec) ||
	    (json_is(spec, "Mode/Replicated/Replicas", "0") &&
	     !json_has(spec, "Labels/triton.scale.max")))
		return;
	for (const struct route_request *r = routes.v; r < routes.v + routes.n; r++) {
		struct str root = arena_printf(a, "%.*s/", STR_ARG(r->options.path));

		if (r->h2c && !path.n) /* a gRPC server may well reset a GET */
			continue;
		for (size_t i = 0; i < r->names.n; i++) {
			struct site site = {
				.step = step,
				.host = arena_str(a, r->names.v[i]),
				.path = str_starts(path, root) ? path : root,
				.route = arena_printf(a, "%.*s%s", STR_ARG(r->names.v[i]), root.p),
				.guarded = r->options.allow.n || r->options.users.n,
			};

			if (!door_host_is_wildcard(site.host) &&
			    !str_is(r->options.path, ACME_CHALLENGE_PATH))
				ARENA_APPEND(a, &out->all, site);
		}
	}
}

/* The plan has already said so if the door is off. */
static struct sites sites_of(struct deploy *d, const struct plan *plan, bool present)
{
	struct sites s = { .door = d->admin.http.host };
	const struct json *door;
	struct err ignored;

	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n; step++)
		if (present || step->action != ACTION_REMOVE)
			sites_add(d->a, step, present ? json_at(step->present, "Spec") : step->spec,
			          &s);
	if (!s.all.n || !(door = deploy_get(d, d->a, STR("/triton/v1/door"), &ignored)))
		return s;
	if (!json_has(door, "enabled"))
		s.all.n = 0;
	if (json_has(door, "address"))
		s.door = str_of(json_text(door, "address"));
	s.down = json_at(door, "down");
	return s;
}

/* --- one request --- */

/* The door has no certificate for a name whose DNS records are not there yet. Nothing secret is
 * sent, so none is verified. */
static int door_connect(struct http_client *c, const struct site *site, struct err *e)
{
	int rc;

	http_client_release(c);
	c->host = site->host;
	rc = http_client_connect(c, e);
	if (rc && e->code != ETIMEDOUT) {
		c->host = STR(DOOR_CHECK_NAME);
		rc = http_client_connect(c, e);
		c->host = site->host;
	}
	return rc;
}

/* Follows redirects within the site. One that sets a cookie may well lead to the same address. */
static enum verdict follow(struct arena *a, struct http_client *c, const struct site *site,
                           struct answer *out)
{
	struct url at = {
		.scheme = STR("https"), .host = site->host, .path = site->path, .port = c->port
	};

	for (int i = 0; i < REDIRECTS_MAX; i++) {
		struct url next = at;
		struct http_head h;

		if (door_connect(c, site, &out->why))
			return SITE_UNKNOWN;
		if (http_request(c, "GET", at.path,
		                 STR("User-Agent: triton-deploy\r\nAccept: */*\r\n"), STR_NONE, &h,
		                 &out->why))
			return out->why.code == ETIMEDOUT ? SITE_FAILS : SITE_UNKNOWN;
		out->status = h.status;
		err_set(&out->why, EIO, "it answers with status %d", h.status);
		out->unrouted = i == 0 && http_header(&h, "Triton-No-Route").n;
		if (out->unrouted)
			err_set(&out->why, ENOENT,
			        "the door has no route for it; see `triton door status`");
		if (out->unrouted || h.status == 421 ||
		    (site->guarded && (h.status == 401 || h.status == 403)))
			return SITE_UNKNOWN;
		if (!http_is_redirect(&h) || http_header(&h, "Set-Cookie").n ||
		    url_resolve(a, &next, http_header(&h, "Location"), &out->why) ||
		    !url_same_origin(&at, &next))
			return h.status >= 500 ? SITE_FAILS : SITE_ANSWERS;
		if (str_eq(at.path, next.path))
			return SITE_LOOPS;
		at = next;
	}
	return SITE_ANSWERS;
}

static struct answer ask(const struct sites *s, const struct site *site, int64_t limit_ms)
{
	struct http_client c = { .port = 443,
		                 .tls = true,
		                 .trust.insecure = true,
		                 .connect_ms = CONNECT_MS,
		                 .stall_ms = (int)MIN(limit_ms, INT32_MAX) };
	struct answer got = { .verdict = SITE_UNKNOWN };
	auto_arena a = ARENA_INIT;
	struct strs addresses = { 0 };

	if (resolve_host(&a, s->door.n ? s->door : STR("localhost"), &addresses, &got.why))
		return got;
	c.address = strs_join(&a, &addresses, ' ');
	got.verdict = follow(&a, &c, site, &got);
	http_client_release(&c);
	return got;
}

static struct answer await(struct deploy *d, const struct sites *s, const struct site *site,
                           int64_t gateway_ms)
{
	int64_t began_ms = clock_mono_ms();

	for (bool first = true;; first = false) {
		struct answer got = ask(s, site, d->timeout_ms);
		bool of_gateway = got.status >= 502 && got.status <= 504;
		int64_t limit_ms = got.unrouted ? ROUTE_MS : of_gateway ? gateway_ms : ERROR_MS;

		if (got.verdict == SITE_ANSWERS || (got.verdict == SITE_UNKNOWN && !got.unrouted) ||
		    clock_mono_ms() - began_ms > limit_ms)
			return got;
		if (first && !got.unrouted)
			deploy_say(d, "Waiting for https://%s%s: %s", site->host.p, site->path.p,
			           got.why.msg);
		clock_sleep_ms(RETRY_MS);
	}
}

/* --- the verdict --- */

/* The port that the file publishes as 443 beside another as 80, or "". */
static const char *own_https_port(struct deploy *d, const char *key)
{
	const struct json *ports =
		json_at(json_member(json_at(d->project.compose, "services"), key), "ports");
	const char *target = json_text(json_find(ports, "published", "443"), "target");

	return json_is(json_find(ports, "published", "80"), "target", target) ? "" : target;
}

const char *host_advice(struct deploy *d, const char *key)
{
	const char *port = own_https_port(d, key);

	if (!*port)
		return arena_printf(d->a, "--host NAME=%s", key).p;
	return arena_printf(d->a, "--host NAME=%s:%s, or without :%s if it serves no HTTPS itself",
	                    key, port, port)
	        .p;
}

/* Behind a proxy, the cause is in any of the services that have changed. */
static void logs_show(struct deploy *d, const struct plan *plan, const struct site *site)
{
	struct err ignored;
	const struct json *services = stack_read_services(d, d->a, &ignored);

	for (const struct step *step = plan->steps.v; step < plan->steps.v + plan->steps.n; step++)
		if (step == site->step || step->action == ACTION_CREATE ||
		    step->action == ACTION_UPDATE)
			show_log(d, spec_key(step->spec),
			         task_newest(json_at(json_member(services, step->name.p), "Tasks")),
			         LAST_LINES, &(size_t){ 0 });
}

static int judge(struct deploy *d, const struct plan *plan, const struct site *site,
                 struct answer got, struct err *e)
{
	const char *key = spec_key(site->step->spec), *port = own_https_port(d, key);
	const char *url = arena_printf(d->a, "https://%s%s", site->host.p, site->path.p).p;

	if (got.verdict == SITE_LOOPS && *port)
		return err_set(e, EIO, "%s redirects to itself; use --host %s=%s:%s", url,
		               site->host.p, key, port);
	if (got.verdict == SITE_LOOPS)
		return err_set(e, EIO,
		               "%s redirects to itself; let %s trust the header X-Forwarded-Proto",
		               url, key);
	if (got.verdict != SITE_FAILS)
		return 0;
	logs_show(d, plan, site);
	return err_set(e, EIO,
	               "%s fails: %s (the label " LABEL_READY_PATH " names another path, or none)",
	               url, got.why.msg);
}

struct strs sites_answering(struct deploy *d, const struct plan *plan)
{
	struct sites s = sites_of(d, plan, true);
	struct strs routes = { 0 };

	for (const struct site *site = s.all.v; site < s.all.v + s.all.n; site++)
		if (ask(&s, site, GLANCE_MS).verdict == SITE_ANSWERS)
			strs_add(d->a, &routes, site->route);
	return routes;
}

int sites_compare(struct deploy *d, const struct plan *plan, struct strs answered, struct err *e)
{
	struct sites s = answered.n ? sites_of(d, plan, false) : (struct sites){ 0 };

	for (const struct site *site = s.all.v; site && site < s.all.v + s.all.n; site++)
		if (strs_has(&answered, site->route) &&
		    judge(d, plan, site, await(d, &s, site, d->timeout_ms / GATEWAY_SHARE), e))
			return -1;
	return 0;
}

int sites_recheck(struct deploy *d, struct err *e)
{
	struct plan plan = release_plan(d->a, &d->stack, release_of_stack(d->a, &d->stack), true);
	struct sites s = sites_of(d, &plan, true);

	for (const struct site *site = s.all.v; site && site < s.all.v + s.all.n; site++) {
		struct answer got = await(d, &s, site, ERROR_MS);

		if (got.verdict == SITE_FAILS)
			return err_set(e, EIO, "%s still fails: %s", site->host.p, got.why.msg);
	}
	return 0;
}

/* A door runs on without triton, with the routes that it had. */
static void stale_doors_warn(struct deploy *d, const struct sites *s)
{
	JSON_EACH (node, s->all.n ? s->down : NULL) {
		struct str text = arena_printf(
			d->a,
			"node %s is down, so its door follows no deploy, and visitors whom DNS "
			"sends "
			"there may get errors; start triton there, or take its address out of DNS",
			node->text);

		note(&d->findings, "%s", text.p);
		deploy_say(d, "Warning: %s", text.p);
	}
}

int sites_verify(struct deploy *d, const struct plan *plan, struct err *e)
{
	struct sites s = sites_of(d, plan, false);

	stale_doors_warn(d, &s);
	for (const struct site *site = s.all.v; site < s.all.v + s.all.n; site++) {
		struct answer got = await(d, &s, site, plan->changes ? d->timeout_ms : ERROR_MS);

		if (judge(d, plan, site, got, e))
			return err_wrap(e, "%s stays as it is now, but its site does not work",
			                d->project.name);
		if (got.verdict != SITE_UNKNOWN)
			continue;
		note(&d->findings, "https://%s could not be checked: %s", site->route.p,
		     got.why.msg);
		deploy_say(d, "https://%s could not be checked: %s", site->route.p, got.why.msg);
	}
	return 0;
}
