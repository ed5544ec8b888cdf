/* How a request reaches a registry: TLS or plain HTTP, redirects, challenges and rate limits. */
#include "image/registry_private.h"

#include "base/clock.h"

#include <errno.h>
#include <stdlib.h>

#define STALL_MS          30000
#define ANSWER_STALLS     10 /* a pull-through cache may fetch a whole blob before it answers */
#define CHALLENGES_MAX    2
#define RETRY_AFTER_MAX_S 60

struct registry *registry_new(const struct registry_config *c)
{
	struct registry *r = or_die(calloc(1, sizeof *r));

	r->c = *c;
	if (!r->c.stall_ms)
		r->c.stall_ms = STALL_MS;
	return r;
}

struct registry *registry_clone(const struct registry *r)
{
	struct registry *clone = registry_new(&r->c);

	clone->route = r->route;
	clone->is_located = r->is_located;
	clone->auth = r->auth;
	return clone;
}

void registry_free(struct registry *r)
{
	if (!r)
		return;
	http_client_release(&r->api);
	http_client_release(&r->other);
	tls_identity_free(r->identity);
	arena_release(&r->arena);
	arena_release(&r->other_arena);
	arena_release(&r->request_arena);
	free(r);
}

/* May the route use plain HTTP or any certificate? The hosts that an insecure registry names may.
 */
static bool is_insecure(const struct registry *r, const struct egress_route *route)
{
	return route->class == ADDRESS_LOOPBACK || route->is_insecure || r->route.is_insecure;
}

static void set_up(struct registry *r, struct http_client *c, const struct egress_route *route)
{
	http_client_release(c);
	*c = egress_client(route);
	if (is_insecure(r, route))
		c->trust.insecure = true;
	else
		c->trust.ca_pem = r->c.ca_pem;
	c->identity = r->identity;
	c->connect_ms = r->c.connect_ms;
	c->stall_ms = r->c.stall_ms;
}

/* Adds the remedy to a TLS error that has one, and marks it as not worth a retry. */
static int explain_tls_error(struct err *e)
{
	static const struct {
		const char *symptom, *remedy;
	} known[] = {
		{ TLS_ALERT_VERSION, "allow TLS 1.2 there, or pull through a "
		                     "mirror (triton serve --registry-mirror REGISTRY=URL)" },
		{ TLS_ALERT_HANDSHAKE,
		  "it may need a client certificate in certs.d; if it needs TLS 1.3 or "
		  "FIPS mode, use triton serve --registry-mirror REGISTRY=URL" },
		{ TLS_NOT_SPOKEN,
		  "for plain HTTP, use triton serve --insecure-registry HOST:PORT" },
		{ TLS_UNKNOWN_CA, "put the authority's certificate in certs.d/HOST:PORT/ca.crt "
		                  "in the data directory of each node" },
	};
	const struct err cause = *e;

	for (size_t i = 0; cause.code == EPROTO && i < sizeof known / sizeof *known; i++)
		if (strstr(cause.msg, known[i].symptom))
			return err_set(e, ENOTSUP, "%s; %s", cause.msg, known[i].remedy);
	return -1;
}

/* A mirror is the operator's choice. */
static bool is_confined(const struct registry *r)
{
	return !r->c.mirror.n && (r->c.localhost.is_confined || !r->c.is_private_ok);
}

static int route_find(const struct registry *r, struct arena *a, enum address_class most,
                      struct egress_route *route, struct err *e)
{
	bool anywhere = r->c.is_private_ok || r->c.mirror.n;
	const struct address_scope scope = {
		.most = most,
		.own = anywhere,
		.is_filtered = !anywhere,
		.localhost = is_confined(r) ? &r->c.localhost : NULL,
	};

	return egress_route(a, &r->c.egress, &scope, route, e);
}

static int route_to_registry(struct registry *r, const char *scheme, struct err *e)
{
	struct str host =
		str_is(r->c.ref.host, "docker.io") ? STR("registry-1.docker.io") : r->c.ref.host;
	struct str url = r->c.mirror.n
	                         ? r->c.mirror
	                         : arena_printf(&r->arena, "%s://%.*s", scheme, STR_ARG(host));

	if (url_parse(&r->arena, url, &r->route.url, e) ||
	    route_find(r, &r->arena, ADDRESS_LOOPBACK, &r->route, e))
		return -1;
	while (str_ends(r->route.url.path, STR("/")))
		r->route.url.path.n--;
	r->route.is_insecure |= r->c.mirror.n && str_is(r->route.url.scheme, "http");
	set_up(r, &r->api, &r->route);
	return 0;
}

static int ping(struct registry *r, struct http_head *h, struct err *e)
{
	if (http_request(&r->api, "GET", STR("/v2/"), egress_user_agent(&r->arena), STR_NONE, h, e))
		return -1;
	r->is_open = h->status == 200;
	return 0;
}

/* Finds the registry's address and, for an insecure one, whether it speaks TLS. */
static int locate(struct registry *r, struct err *e)
{
	struct http_head h;
	struct err plain;

	if (route_to_registry(r, "https", e))
		return -1;
	if (r->c.mirror.n) /* one that hangs must not get the minutes that a manifest may take */
		return ping(r, &h, e) ? explain_tls_error(e) : 0;
	if (!is_insecure(r, &r->route) || ping(r, &h, e) == 0)
		return 0;
	/* 400 is how a TLS server answers plain HTTP: then the first error is the one to report. */
	if (route_to_registry(r, "http", &plain) == 0 && is_insecure(r, &r->route) &&
	    ping(r, &h, &plain) == 0 && h.status != 400)
		return 0;
	return explain_tls_error(e);
}

static int prepare(struct registry *r, struct err *e)
{
	if (r->c.cert_pem.n && !r->identity) {
		r->identity = tls_identity_new(r->c.cert_pem, r->c.key_pem, e);
		if (!r->identity)
			return err_wrap(e, "client certificate in certs.d");
	}
	if (!r->is_located && locate(r, e))
		return -1;
	r->is_located = true;
	if (!r->api.host.n)
		set_up(r, &r->api, &r->route);
	return 0;
}

int registry_prepare(struct registry *r, struct err *e)
{
	return prepare(r, e) ? err_wrap(e, "registry %.*s", STR_ARG(r->c.ref.host)) : 0;
}

struct http_client *registry_client(struct registry *r, const struct url *url, struct err *e)
{
	struct egress_route route = { .url = { .scheme = url->scheme, .port = url->port } };

	if (url_same_origin(url, &r->route.url))
		return &r->api;
	if (url_same_origin(url, &r->other_origin))
		return &r->other;
	r->other_origin = (struct url){ 0 };
	arena_release(&r->other_arena);
	route.url.host = arena_str(&r->other_arena, url->host);
	if (route_find(r, &r->other_arena, r->route.class, &route, e))
		return NULL;
	if (str_is(url->scheme, "http") && !is_insecure(r, &route))
		return err_set_null(
			e, EACCES,
			"%.*s does not use TLS; triton serve --insecure-registry allows that",
			STR_ARG(url->host));
	set_up(r, &r->other, &route);
	r->other_origin = route.url;
	r->other_is_published = route.class == ADDRESS_LOOPBACK && is_confined(r);
	return &r->other;
}

bool registry_wait_out_limit(const struct registry *r, const struct http_head *h, int attempt)
{
	struct str retry_after = http_header(h, "Retry-After");
	int64_t seconds, until_ns;

	if (h->status != 429 || attempt + 1 >= REGISTRY_TRIES)
		return false;
	if (clock_parse_http_date(retry_after, &until_ns))
		seconds = until_ns / NS_PER_SECOND - clock_wall_ns() / NS_PER_SECOND;
	else if (!str_to_i64(retry_after, &seconds))
		seconds = -1;
	if (seconds > RETRY_AFTER_MAX_S)
		return false;
	if (seconds < 0)
		registry_pause(r, attempt);
	else
		clock_sleep_ms((int)seconds * 1000);
	return true;
}

int registry_send(struct http_client *to, const struct registry_request *q, struct http_head *h,
                  struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str lines = arena_printf(&a, "%s%.*s%.*s", egress_user_agent(&a).p,
	                                STR_ARG(q->headers), STR_ARG(q->authorization));

	to->answer_ms = q->answer_ms;
	if (q->upload ? http_request_fd(to, q->method, q->url.path, lines, q->upload, h, e)
	              : http_request(to, q->method, q->url.path, lines, q->body, h, e))
		return explain_tls_error(e);
	return 0;
}

/* One URL, asked until the answer is neither a challenge nor a rate limit that is worth waiting
 * for. */
static int ask_url(struct registry *r, struct registry_request *q, struct http_client **from,
                   struct http_head *h, struct err *e)
{
	struct registry_auth_state anonymous = { .is_anonymous = true };
	struct registry_auth_state *auth =
		url_same_origin(&q->url, &r->route.url) ? &r->auth : &anonymous;

	for (int challenges = 0, limits = 0;;) {
		if (auth_renew(r, auth, e))
			return -1;
		q->authorization = auth->header;
		*from = registry_client(r, &q->url, e);
		if (!*from || registry_send(*from, q, h, e))
			return -1;
		if (h->status != 401) {
			if (!registry_wait_out_limit(r, h, limits++))
				return 0;
		} else if (challenges++ == CHALLENGES_MAX) {
			return registry_denied(r, STR_NONE, e);
		} else if (auth_answer(r, auth, h, e)) {
			return -1;
		}
	}
}

int registry_ask(struct registry *r, const char *method, struct str path, struct str headers,
                 struct str body, struct http_client **from, struct http_head *h, struct err *e)
{
	struct registry_request q = { .method = method, .headers = headers, .body = body };
	bool is_read = strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0;

	if (registry_prepare(r, e))
		return -1;
	arena_release(&r->request_arena);
	q.answer_ms = r->c.ref.path.n ? ANSWER_STALLS * r->c.stall_ms : 0;
	q.url = r->route.url;
	q.url.path =
		arena_printf(&r->request_arena, "%.*s%.*s", STR_ARG(q.url.path), STR_ARG(path));
	for (int hops = 0; hops <= REGISTRY_REDIRECTS; hops++) {
		if (ask_url(r, &q, from, h, e))
			return -1;
		r->answered_by = q.url;
		if (!http_is_redirect(h))
			return 0;
		if (url_resolve(&r->request_arena, &q.url, http_header(h, "Location"), e))
			return err_wrap(e, "redirect");
		if (!is_read && (h->status < 307 || !url_same_origin(&q.url, &r->route.url)))
			return 0; /* a write is repeated only at the registry itself */
	}
	return err_set(e, ELOOP, "the registry redirects more than %d times", REGISTRY_REDIRECTS);
}
