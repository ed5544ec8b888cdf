#include "tool/managers.h"

#include "codec/json.h"
#include "model/managers.h"
#include "tool/profile.h"

#include <stdio.h>
#include <sys/param.h>

#define CONNECT_MS   3000 /* for a node that is silent, if there is another to try */
#define HANDSHAKE_MS 10000
#define FETCH_MS     2000 /* without a quorum, the command's own request says why it fails */
#define REFRESH_S    600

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

static bool try_endpoint(struct admin *c, struct str endpoint, const struct url *failed)
{
	struct str text = arena_printf(&c->arena, "https%.*s", STR_ARG(str_drop(endpoint, 3)));
	struct err ignored;
	struct url url;

	if (!str_starts(endpoint, STR("tcp://")) || url_parse(&c->arena, text, &url, &ignored) ||
	    (str_eq(url.host, failed->host) && url.port == failed->port))
		return false;
	c->http.host = url.host;
	c->http.port = url.port;
	return http_client_connect(&c->http, &ignored) == 0;
}

static int connect_any(struct admin *c, const struct profile *p, struct err *e)
{
	const struct url first = { .host = c->http.host, .port = c->http.port };

	if (p->managers.n > 1 && !c->http.connect_ms) {
		c->http.connect_ms = CONNECT_MS;
		c->http.handshake_ms = HANDSHAKE_MS;
	}
	if (http_client_connect(&c->http, e) == 0)
		return 0;
	for (size_t i = 0; i < p->managers.n; i++) {
		if (!try_endpoint(c, p->managers.v[i], &first))
			continue;
		fprintf(stderr, "triton: warning: %.*s does not answer; using %.*s\n",
		        STR_ARG(first.host), STR_ARG(admin_endpoint(c)));
		return 0;
	}
	c->http.host = first.host;
	c->http.port = first.port;
	return -1;
}

int managers_connect(struct admin *c, struct err *e)
{
	struct profile p;

	if (!c->as || http_client_is_connected(&c->http))
		return 0;
	if (profile_load(&c->arena, c->as, &p, e) || connect_any(c, &p, e))
		return -1;
	refresh(c, &p);
	return 0;
}
