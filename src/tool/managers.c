#include "tool/managers.h"

#include "codec/json.h"
#include "model/node/managers.h"
#include "tool/docker_context.h"

#include <stdio.h>
#include <sys/param.h>

#define CONNECT_MS     3000 /* for a node that is silent, if there is another to try */
#define HANDSHAKE_MS   10000
#define FETCH_MS       2000 /* without a quorum, the command's own request says why it fails */
#define GLANCE_MS      1500 /* a shell may wait for it at each start */
#define SECOND_LOOK_MS 500
#define REFRESH_S      600

bool managers_fetch(struct http_client *http, struct arena *a, struct strs *out)
{
	int answer_ms = http->answer_ms;
	struct managers said = { 0 };
	struct http_head head;
	struct str body;
	struct err e;
	bool ok;

	http->answer_ms = FETCH_MS;
	ok = !http_request(http, "GET", STR(MANAGERS_ROUTE), STR_NONE, STR_NONE, &head, &e) &&
	     head.status == 200 && !http_body(http, a, 16 << 10, &body, &e) &&
	     !json_decode(a, body, managers_fields, &said, &e);
	http->answer_ms = answer_ms;
	if (ok)
		*out = (struct strs){ said.endpoints.v,
			              MIN(said.endpoints.n, MANAGERS_LISTED_MAX) };
	return ok;
}

/* A data center of one node is asked each time, since others are likely to join it soon. */
static void refresh(struct admin *c, struct profile *p)
{
	bool is_old = profile_age_s(&c->arena, p) > REFRESH_S;
	size_t before = p->managers.n;

	if ((is_old || before < 2) && managers_fetch(&c->http, &c->arena, &p->managers) &&
	    (is_old || p->managers.n != before))
		profile_update(&c->arena, p, &(struct err){ 0 }); /* its home may be read-only */
}

/* "tcp://HOST:PORT" or an https URL. */
static bool endpoint_parse(struct arena *a, struct str endpoint, struct url *out)
{
	struct str scheme, rest;

	return str_cut(endpoint, ':', &scheme, &rest) &&
	       url_parse(a, arena_printf(a, "https:%.*s", STR_ARG(rest)), out, NULL) == 0;
}

struct str profile_host(struct arena *a, const struct profile *p)
{
	struct url url;

	return endpoint_parse(a, p->docker_host, &url) ? url.host : STR_NONE;
}

static void endpoint_set_host(struct arena *a, struct str *endpoint, struct str host)
{
	struct url url;

	if (endpoint_parse(a, *endpoint, &url))
		*endpoint = arena_printf(a, "%.*s://%s", (int)str_find(*endpoint, ':'), endpoint->p,
		                         arena_cstr(a, url_authority(a, host, url.port, 0)));
}

void profile_set_host(struct arena *a, struct profile *p, struct str host)
{
	endpoint_set_host(a, &p->docker_host, host);
	endpoint_set_host(a, &p->cloudapi, host);
	endpoint_set_host(a, &p->manta, host);
}

/* A node that was removed still accepts connections, but answers 503. A user may get 403. */
enum profile_health profile_try(struct arena *a, struct profile *p)
{
	struct http_client http = { .tls = true,
		                    .connect_ms = CONNECT_MS,
		                    .handshake_ms = HANDSHAKE_MS };
	enum profile_health health = PROFILE_UNANSWERED;
	struct tls_identity *identity;
	struct http_head head;
	struct url url;
	struct err e;

	if (!endpoint_parse(a, p->docker_host, &url) ||
	    !(identity = profile_identity(a, p, &http.trust.ca_pem, &e)))
		return health;
	http.host = url.host;
	http.port = url.port;
	http.identity = identity;
	if (!http_request(&http, "GET", STR("/containers/json?limit=1"), STR_NONE, STR_NONE, &head,
	                  &e) &&
	    head.status < 500)
		health = head.status == 401 ? PROFILE_REJECTED : PROFILE_WORKS;
	if (health == PROFILE_WORKS)
		managers_fetch(&http, a, &p->managers);
	http_client_release(&http);
	tls_identity_free(identity);
	return health;
}

/* docker cannot turn to another node by itself. All accounts that used the same one follow. */
static void contexts_follow(struct admin *c, const struct profile *from, bool for_good)
{
	struct arena *a = &c->arena;
	struct strs logins = profile_list(a);
	struct profile p;

	for (size_t i = 0; i < logins.n; i++) {
		if (profile_load(a, logins.v[i].p, &p, NULL) ||
		    !str_eq(p.docker_host, from->docker_host) ||
		    !str_eq(profile_ca(a, p.account), profile_ca(a, from->account)))
			continue;
		profile_set_host(a, &p, c->http.host);
		p.docker_host = admin_endpoint(c);
		if (for_good)
			profile_update(a, &p, &(struct err){ 0 });
		docker_context_mend(a, &p);
	}
}

static bool try_endpoint(struct admin *c, struct str endpoint, const struct url *failed)
{
	struct err ignored;
	struct url url;

	if (!str_starts(endpoint, STR("tcp://")) || !endpoint_parse(&c->arena, endpoint, &url) ||
	    (str_eq(url.host, failed->host) && url.port == failed->port))
		return false;
	c->http.host = url.host;
	c->http.port = url.port;
	return http_client_connect(&c->http, &ignored) == 0;
}

/* Private addresses come last. After a power cut, one may answer only because the servers have come
 * up while the better ones were tried. */
static bool try_better(struct admin *c, const struct profile *p, size_t found,
                       const struct url *failed)
{
	const int connect_ms = c->http.connect_ms;
	bool is_connected = false;

	http_client_release(&c->http);
	c->http.connect_ms = SECOND_LOOK_MS;
	for (size_t i = 0; !is_connected && i < found; i++)
		is_connected = try_endpoint(c, p->managers.v[i], failed);
	c->http.connect_ms = connect_ms;
	return is_connected || try_endpoint(c, p->managers.v[found], failed);
}

static bool try_others(struct admin *c, const struct profile *p)
{
	const struct url first = { .host = c->http.host, .port = c->http.port };

	for (size_t i = 0; i < p->managers.n; i++)
		if (try_endpoint(c, p->managers.v[i], &first) &&
		    (i < 2 || try_better(c, p, i, &first)))
			return true;
	c->http.host = first.host;
	c->http.port = first.port;
	return false;
}

/* Only a context that has followed to another manager, and not one that its owner has changed. */
static void contexts_return(struct arena *a, const struct profile *answered)
{
	struct strs logins = answered->managers.n > 1 ? profile_list(a) : (struct strs){ 0 };
	struct profile p;

	for (size_t i = 0; i < logins.n; i++) {
		if (!docker_has_context(a, logins.v[i]) ||
		    profile_load(a, logins.v[i].p, &p, NULL) ||
		    !str_eq(p.docker_host, answered->docker_host) ||
		    docker_context_leads_to(a, &p, p.docker_host))
			continue;
		for (size_t k = 0; k < answered->managers.n; k++)
			if (docker_context_leads_to(a, &p, answered->managers.v[k]))
				docker_context_mend(a, &p);
	}
}

static int connect_any(struct admin *c, const struct profile *p, struct err *e)
{
	struct str first = c->http.host;

	if (p->managers.n > 1 && !c->http.connect_ms) {
		c->http.connect_ms = CONNECT_MS;
		c->http.handshake_ms = HANDSHAKE_MS;
	}
	if (http_client_connect(&c->http, e) == 0) {
		contexts_return(&c->arena, p);
		return 0;
	}
	if (!try_others(c, p))
		return -1;
	fprintf(stderr, "triton: warning: %.*s does not answer; using %.*s\n", STR_ARG(first),
	        STR_ARG(admin_endpoint(c)));
	contexts_follow(c, p, false);
	return 0;
}

void managers_choose(struct arena *a, struct profile *p)
{
	struct admin c = { .as = arena_cstr(a, p->account),
		           .http = { .connect_ms = GLANCE_MS, .handshake_ms = CONNECT_MS } };
	struct err e;

	if (p->managers.n > 1 && admin_choose(&c, &e) == 0 && connect_any(&c, p, &e) == 0 &&
	    !str_eq(admin_endpoint(&c), p->docker_host)) {
		profile_set_host(a, p, c.http.host);
		p->docker_host = arena_str(a, admin_endpoint(&c));
	}
	admin_finish(&c, "env", 0, &e);
}

static void profiles_follow(struct admin *c, const struct profile *from)
{
	fprintf(stderr, "triton: using %.*s from now on\n", STR_ARG(admin_endpoint(c)));
	contexts_follow(c, from, true);
}

bool managers_leave(struct admin *c)
{
	struct profile p;

	if (!c->as || c->has_turned || profile_load(&c->arena, c->as, &p, NULL))
		return false;
	c->has_turned = true;
	http_client_release(&c->http);
	if (!try_others(c, &p))
		return false;
	profiles_follow(c, &p);
	return true;
}

void managers_forget_removed(struct admin *c)
{
	struct strs left;
	struct profile p;

	if (!c->as || profile_load(&c->arena, c->as, &p, NULL) ||
	    str_eq(profile_host(&c->arena, &p), c->http.host))
		return;
	http_client_release(&c->http);
	if (managers_fetch(&c->http, &c->arena, &left) && !strs_has(&left, p.docker_host))
		profiles_follow(c, &p);
}

/* Only a node that was on the list can be missed there: a name never is on it. */
static bool own_has_left(struct admin *c, struct profile *p)
{
	return strs_has(&p->managers, p->docker_host) &&
	       !str_eq(admin_endpoint(c), p->docker_host) &&
	       managers_fetch(&c->http, &c->arena, &p->managers) &&
	       !strs_has(&p->managers, p->docker_host);
}

int managers_connect(struct admin *c, struct err *e)
{
	struct profile p;

	if (!c->as || http_client_is_connected(&c->http))
		return 0;
	if (profile_load(&c->arena, c->as, &p, e) || connect_any(c, &p, e))
		return -1;
	if (own_has_left(c, &p)) {
		profile_update(&c->arena, &p, &(struct err){ 0 });
		profiles_follow(c, &p);
	} else {
		refresh(c, &p);
	}
	return 0;
}
