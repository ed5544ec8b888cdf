/* A deploy succeeds when its sites answer. Each route gets a request through the door, at the
 * door's address and not at what DNS says. */
#include "deploy/run.h"

#include "base/clock.h"
#include "base/find.h"
#include "cluster/crc32c.h"
#include "deploy/rollout.h"

#include <errno.h>
#include <sys/param.h>

#define CONNECT_MS    3000
#define GLANCE_MS     5000  /* for the old version's answer */
#define ERROR_MS      3000  /* for which an error must last */
#define GATEWAY_SHARE 4     /* of the time limit, for 502 to 504 from a site that has answered */
#define ROUTE_MS      10000 /* for a new route to reach the door */
#define RETRY_MS      500
#define REDIRECTS_MAX 12
#define COOKIES_MAX   16
#define SITES_MAX     1000 /* that are asked */

struct site {
	const char *service, *key;
	struct str host, path; /* to ask for */
	struct str route;      /* HOST/PATH */
	bool guarded;          /* the door itself may turn the request away */
};

struct sites {
	struct run *run;
	const struct json *door; /* its status */
	LIST_OF(struct site) all;
};

enum site_verdict { SITE_ANSWERS, SITE_FAILS, SITE_LOOPS, SITE_UNKNOWN };

struct answer {
	enum site_verdict verdict;
	int status; /* 0: there was none */
	bool unrouted;
	bool is_own_loop; /* an address redirects to itself */
	struct err why;
};

/* --- which there are --- */

static void sites_add(struct arena *a, const struct json *spec, struct sites *out)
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
		for (size_t i = 0; i < r->names.n && out->all.n < SITES_MAX; i++) {
			struct site site = {
				.service = json_text(spec, "Name"),
				.key = spec_key(spec),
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

/* Those of the services as they are. The plan has already said so if the door is off. */
static struct sites sites_of(struct run *r)
{
	struct sites s = { .run = r };
	struct err ignored;

	JSON_EACH (service, r->dc.stack.services)
		sites_add(r->dc.a, json_at(service, "Spec"), &s);
	if (s.all.n && (s.door = remote_get(&r->dc, r->dc.a, STR("/triton/v1/door"), &ignored)) &&
	    !json_has(s.door, "enabled"))
		s.all.n = 0;
	return s;
}

/* Whether the door serves that address for the account. */
static bool is_ours(const struct sites *s, const struct url *at)
{
	if (at->port != (str_is(at->scheme, "https") ? 443 : 80))
		return false;
	JSON_EACH (route, json_at(s->door, "routes"))
		if (str_eq_nocase(str_of(json_text(route, "name")), at->host))
			return true;
	return FIND_BY(&s->all, host, at->host) != NULL;
}

/* --- one visit --- */

struct visit {
	const struct sites *sites;
	const struct site *site;
	struct arena a;
	struct http_client http;
	struct pairs cookies; /* "HOST NAME" -> NAME=VALUE */
	struct strs seen;     /* addresses */
	struct answer got;
};

/* The door has no certificate for a name whose DNS records are not there yet. Nothing secret is
 * sent, so none is verified. */
static int door_connect(struct http_client *c, const struct url *at, struct err *e)
{
	int rc;

	http_client_release(c);
	c->host = at->host;
	c->port = at->port;
	c->tls = str_is(at->scheme, "https");
	rc = http_client_connect(c, e);
	if (rc && c->tls && e->code != ETIMEDOUT) {
		c->host = STR(DOOR_CHECK_NAME);
		rc = http_client_connect(c, e);
		c->host = at->host;
	}
	return rc;
}

static struct str headers_for(struct visit *v, struct str host)
{
	struct str prefix = arena_printf(&v->a, "%.*s ", STR_ARG(host));
	struct strs own = { 0 };

	for (size_t i = 0; i < v->cookies.n; i++)
		if (str_starts(v->cookies.v[i].key, prefix))
			strs_add(&v->a, &own, v->cookies.v[i].val);
	return arena_printf(&v->a, "User-Agent: triton-deploy\r\nAccept: */*\r\n%s%.*s%s",
	                    own.n ? "Cookie: " : "", STR_ARG(strs_join(&v->a, &own, ';')),
	                    own.n ? "\r\n" : "");
}

/* A redirect to the same address may only test whether the visitor keeps a cookie. */
static void cookies_keep(struct visit *v, struct str host, const struct http_head *h)
{
	struct str cookie, name, rest;

	for (const struct pair *it = h->headers.v; it < h->headers.v + h->headers.n; it++) {
		str_cut(it->val, ';', &cookie, &rest);
		if (str_eq_nocase(it->key, STR("Set-Cookie")) &&
		    str_cut(cookie, '=', &name, &rest) && v->cookies.n < COOKIES_MAX)
			pairs_set(&v->a, &v->cookies,
			          arena_printf(&v->a, "%.*s %.*s", STR_ARG(host), STR_ARG(name)),
			          arena_str(&v->a, cookie));
	}
}

/* The third request for an address shows a loop. */
static bool has_looped(struct visit *v, const struct url *at)
{
	struct str address = arena_printf(&v->a, "%.*s://%.*s%.*s", STR_ARG(at->scheme),
	                                  STR_ARG(at->host), STR_ARG(at->path));
	size_t times = 0;

	for (size_t i = 0; i < v->seen.n; i++)
		times += str_eq(v->seen.v[i], address);
	strs_add(&v->a, &v->seen, address);
	if (times < 2)
		return false;
	v->got.is_own_loop = str_eq(address, v->seen.v[v->seen.n - 2]);
	err_set(&v->got.why, ELOOP, "%.200s and %.200s redirect to each other", address.p,
	        v->seen.v[v->seen.n - 2].p);
	return true;
}

/* Another project's site may be down without this one being at fault. */
static enum site_verdict end_judge(struct visit *v, const struct url *at, const struct http_head *h)
{
	bool is_first = v->seen.n == 1;

	v->got.status = h->status;
	err_set(&v->got.why, EIO, "it answers with status %d", h->status);
	v->got.unrouted = is_first && http_header(h, "Triton-No-Route").n;
	if (v->got.unrouted)
		err_set(&v->got.why, ENOENT,
		        "the door has no route for it; see `triton door status`");
	if (v->got.unrouted || h->status == 421 ||
	    (v->site->guarded && (h->status == 401 || h->status == 403)))
		return SITE_UNKNOWN;
	return h->status >= 500 && FIND_BY(&v->sites->all, host, at->host) ? SITE_FAILS
	                                                                   : SITE_ANSWERS;
}

/* Follows redirects among the account's names, as a browser would. */
static enum site_verdict follow(struct visit *v)
{
	struct url at = { STR("https"), v->site->host, v->site->path, .port = 443 };
	struct err *why = &v->got.why;

	while (!has_looped(v, &at)) {
		struct url next = at;
		struct http_head h;

		if (v->seen.n > REDIRECTS_MAX)
			return SITE_ANSWERS;
		if (door_connect(&v->http, &at, why))
			return v->seen.n == 1 ? SITE_UNKNOWN : SITE_ANSWERS;
		if (http_request(&v->http, "GET", at.path, headers_for(v, at.host), STR_NONE, &h,
		                 why))
			return why->code == ETIMEDOUT ? SITE_FAILS : SITE_UNKNOWN;
		if (!http_is_redirect(&h) ||
		    url_resolve(&v->a, &next, http_header(&h, "Location"), why) ||
		    !is_ours(v->sites, &next))
			return end_judge(v, &at, &h);
		cookies_keep(v, at.host, &h);
		at = next;
	}
	return SITE_LOOPS;
}

static struct answer ask(const struct sites *s, const struct site *site, int64_t limit_ms)
{
	struct str door = str_of(json_text(s->door, "address"));
	struct run *r = s->run;
	struct visit v = { s, site,
		           .http = { .dial = r->door_dial,
		                     .dial_ctx = r,
		                     .trust.insecure = true,
		                     .connect_ms = CONNECT_MS,
		                     .stall_ms = (int)MIN(limit_ms, INT32_MAX) } };

	v.http.address = door.n ? door : r->door_address;
	v.got.verdict = follow(&v);
	http_client_release(&v.http);
	arena_release(&v.a);
	return v.got;
}

/* --- waiting for one --- */

uint64_t service_activity(struct remote *dc, const struct json *service)
{
	auto_arena a = ARENA_INIT;
	uint64_t sum = 0;
	struct err unknown;

	JSON_EACH (task, json_at(service, "Tasks")) {
		const char *container = json_text(task, "Status/ContainerStatus/ContainerID");
		const struct json *stats;
		struct strs last;

		if (!json_is(task, "DesiredState", "running") || !*container)
			continue;
		if (task_output_read(dc, &a, json_text(task, "ID"), "1&timestamps=1", &last,
		                     &unknown) == 0 &&
		    last.n)
			sum += crc32c(0, last.v[0].p, last.v[0].n);
		stats = remote_probe(
			dc, &a,
			target_of(&a, "/containers/", container, "/stats?stream=0&one-shot=1"),
			&unknown);
		JSON_EACH (it, json_at(stats, "blkio_stats/io_service_bytes_recursive"))
			if (str_eq_nocase(str_of(json_text(it, "op")), STR("write")))
				sum += (uint64_t)json_int(it, "value");
	}
	return sum;
}

/* Of the services that a proxy may be waiting for. */
static uint64_t openers_activity(struct remote *dc)
{
	auto_arena a = ARENA_INIT;
	uint64_t sum = 0;
	struct err unknown;

	JSON_EACH (service, services_read_all(dc, &a, &unknown))
		if (service_is_opening(service))
			sum += service_activity(dc, service);
	return sum;
}

static int await(const struct sites *s, const struct site *site, int64_t gateway_ms,
                 struct answer *got, struct err *e)
{
	int64_t began_ms = clock_mono_ms(), moved_ms = began_ms;
	struct run *r = s->run;
	uint64_t activity = 0, now;

	for (bool first = true;; first = false) {
		bool of_gateway;

		*got = ask(s, site, r->request.timeout_ms);
		of_gateway = got->status >= 502 && got->status <= 504;
		if (got->verdict == SITE_ANSWERS ||
		    (got->verdict == SITE_UNKNOWN && !got->unrouted))
			return 0;
		if (of_gateway && gateway_ms > ERROR_MS &&
		    clock_mono_ms() - began_ms < ROLLOUT_PATIENCE_MS &&
		    (now = openers_activity(&r->dc)) != activity) {
			activity = now;
			moved_ms = clock_mono_ms();
		}
		if (clock_mono_ms() - moved_ms > (got->unrouted ? ROUTE_MS
		                                  : of_gateway  ? gateway_ms
		                                                : ERROR_MS))
			return 0;
		if (first && !got->unrouted)
			run_say(r, "Waiting for https://%s%s: %s", site->host.p, site->path.p,
			        got->why.msg);
		if (run_pause(r, got->unrouted ? RETRY_MS / 5 : RETRY_MS, e))
			return -1;
	}
}

/* --- the verdict --- */

/* Behind a proxy, the cause is in any of the services that have changed. */
static void outputs_log(struct run *r, const struct site *site)
{
	const struct operation_steps *steps = &r->op.progress.steps;
	struct err ignored;

	JSON_EACH (service, services_read_all(&r->dc, r->dc.a, &ignored)) {
		const struct operation_step *step = FIND_BY(steps, service, str_of(service->name));

		if (strcmp(service->name, site->service) == 0 ||
		    (step && (step->action == ACTION_CREATE || step->action == ACTION_UPDATE)))
			run_log_output(r, spec_key(json_at(service, "Spec")),
			               task_newest(json_at(service, "Tasks")));
	}
}

static int judge(struct run *r, const struct site *site, const struct answer *got, struct err *e)
{
	const struct str *port = pairs_get(&r->request.https_ports, str_of(site->key));
	const char *url = arena_printf(r->dc.a, "https://%s%s", site->host.p, site->path.p).p;

	if (got->verdict == SITE_LOOPS && !got->is_own_loop)
		return err_set(e, EIO,
		               "%s; let %s have https:// in its own address, and trust the header "
		               "X-Forwarded-Proto",
		               got->why.msg, site->key);
	if (got->verdict == SITE_LOOPS && port)
		return err_set(e, EIO, "%s redirects to itself; use --host %s=%s:%.*s", url,
		               site->host.p, site->key, STR_ARG(*port));
	if (got->verdict == SITE_LOOPS)
		return err_set(e, EIO,
		               "%s redirects to itself; let %s trust the header X-Forwarded-Proto",
		               url, site->key);
	if (got->verdict != SITE_FAILS)
		return 0;
	outputs_log(r, site);
	return err_set(e, EIO,
	               "%s fails: %s (the label " LABEL_READY_PATH " names another path, or none)",
	               url, got->why.msg);
}

/* An adopted deploy has begun to change them, so each is taken to have answered. */
void sites_note_answering(struct run *r)
{
	struct sites s = sites_of(r);
	struct strs routes = { 0 };

	for (const struct site *site = s.all.v; site < s.all.v + s.all.n; site++)
		if (ask(&s, site, GLANCE_MS).verdict == SITE_ANSWERS)
			strs_add(&r->lasting, &routes, run_keep(r, site->route));
	r->op.progress.answered = routes;
}

int sites_recheck(struct run *r, struct err *e)
{
	struct sites s = sites_of(r);
	struct answer got;

	for (const struct site *site = s.all.v; site < s.all.v + s.all.n; site++)
		if (await(&s, site, ERROR_MS, &got, e) == 0 && got.verdict == SITE_FAILS)
			return err_set(e, EIO, "%s still fails: %s", site->host.p, got.why.msg);
	return 0;
}

/* A door runs on without triton, with the routes that it had. With DNS failover, no visitor is sent
 * there. */
static void stale_doors_warn(const struct sites *s)
{
	JSON_EACH (node,
	           s->all.n && !json_has(s->door, "dns_name") ? json_at(s->door, "down") : NULL) {
		struct str text = arena_printf(
			s->run->dc.a,
			"node %s is down, so its door follows no deploy, and visitors whom DNS "
			"sends there may get errors; start triton there, or take its address out "
			"of DNS",
			node->text);

		run_warn(s->run, text);
		run_say(s->run, "Warning: %s", text.p);
	}
}

static int site_check(const struct sites *s, const struct site *site, int64_t gateway_ms,
                      struct err *e)
{
	struct answer got;
	struct str text;

	if (await(s, site, gateway_ms, &got, e) || judge(s->run, site, &got, e))
		return -1;
	if (got.verdict != SITE_UNKNOWN)
		return 0;
	text = arena_printf(s->run->dc.a, "https://%s could not be checked: %s", site->route.p,
	                    got.why.msg);
	run_warn(s->run, text);
	run_log(s->run, LINE_NEWS, "", text);
	return 0;
}

int sites_check(struct run *r, bool has_changed, struct err *e)
{
	const struct strs *answered = &r->op.progress.answered;
	int64_t timeout_ms = r->request.timeout_ms;
	struct sites s = sites_of(r);

	for (const struct site *site = s.all.v; site < s.all.v + s.all.n; site++)
		if (strs_has(answered, site->route) &&
		    site_check(&s, site, timeout_ms / GATEWAY_SHARE, e))
			return 1;
	stale_doors_warn(&s);
	for (const struct site *site = s.all.v; site < s.all.v + s.all.n; site++)
		if (!strs_has(answered, site->route) &&
		    site_check(&s, site, has_changed ? timeout_ms : ERROR_MS, e))
			return run_is_interrupted(r, e) ? -1
			                                : err_wrap(e,
			                                           "%s stays as it is now, but its "
			                                           "site does not work",
			                                           r->dc.project);
	return 0;
}
