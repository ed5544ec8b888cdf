/* Who may scrape what. */
#include "web/metrics.h"

#include "api/handler.h"
#include "base/clock.h"
#include "codec/exposition.h"
#include "codec/uuid.h"

#include <errno.h>

#define QUORUM_CACHE_MS 1000

/* One round trip to the leader serves a second of scrapes. */
static bool has_quorum(struct req *r)
{
	static _Atomic int64_t confirmed_until_ms;
	int64_t now = clock_mono_ms();
	struct err ignored;

	if (api_of(r)->alone || now < confirmed_until_ms)
		return true;
	if (api_role_call(r, api_of(r)->state, OP_FRESH, NULL, NULL, NULL, NULL, METRICS_CALL_MS,
	                  &ignored))
		return false;
	confirmed_until_ms = now + QUORUM_CACHE_MS;
	return true;
}

static int require_operator(struct req *r, struct err *e)
{
	if (who(r)->operator_)
		return 0;
	return err_set(
		e, EPERM,
		"the metrics of nodes are for operators; scrape a container with /metrics?id=ID");
}

static int authorize(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);
	bool stale;

	r->principal = p;
	if (!r->conn->cert.n)
		return err_set(e, EACCES, "no client certificate; run `triton metrics setup`");
	stale = !has_quorum(r);
	if (by_certificate(r, true, p, e))
		return -1;
	p->stale = stale;
	if (stale && !p->operator_)
		return err_set(e, EAGAIN, "this node has no contact with a majority of the voters");
	if (r->endpoint && r->endpoint->flags & ADMIN && require_operator(r, e))
		return -1;
	return req_owner(r, p->operator_ ? STR_NONE : p->login, e);
}

/* From ?id=, or from a Host that begins with a UUID. Empty: this node. */
static struct str target_of(struct req *r)
{
	struct str given = req_query(r, "id"), label = given, rest, digits;

	if (!given.n)
		str_cut(req_header(r, "Host"), '.', &label, &rest);
	digits = uuid_digits(&r->arena, label);
	return label.n == 36 && str_is_hex(digits, 32) ? digits : given;
}

static int write_target(struct req *r, struct buf *out, struct err *e)
{
	struct str id = target_of(r);
	struct container c = { 0 };

	if (!id.n)
		return require_operator(r, e) ? -1 : metrics_of_node(r, api_of(r)->node_id, out, e);
	if (who(r)->operator_ && str_is_hex(id, 32) &&
	    api_has(r, key_make(&r->arena, KEY_NODE, id)))
		return metrics_of_node(r, id, out, e);
	if (named_container(r, id, &c, e) ||
	    resource_authorize(r, "getmachine", STR("machines"), c.id, e))
		return -1;
	return metrics_of_container(r, &c, out, e);
}

static int scrape(struct req *r, struct err *e)
{
	struct buf *out = reply_buf(r, METRICS_BODY_MAX);

	return write_target(r, out, e) ? -1
	                               : reply_text(r, 200, EXPOSITION_TYPE, buf_as_str(out), e);
}

static int scrape_services(struct req *r, struct err *e)
{
	struct buf *out = reply_buf(r, METRICS_BODY_MAX);

	return metrics_of_services(r, out, e)
	               ?: reply_text(r, 200, EXPOSITION_TYPE, buf_as_str(out), e);
}

/* Prometheus' Triton discovery ignores the status, and would read JSON as "no targets". */
static void error_body(struct req *r, int status, const struct err *e, struct buf *b)
{
	(void)r;
	buf_printf(b, "error %d: %s\n", status, e->msg);
}

static const struct endpoint endpoints[] = {
	{ GET, "/metrics", scrape, .options = "id" },
	{ GET, "/metrics/services", scrape_services, .options = "" },
	{ GET, "/v1/discover", metrics_discover_containers, .options = "groups" },
	{ GET, "/v1/gz/discover", metrics_discover_nodes, .flags = ADMIN },
	{ GET, "/v1/gz/targets", metrics_node_targets, .flags = ADMIN },
	{ 0 },
};

struct listener metrics_listener(struct api *api, int fd, const struct tls_identity *tls)
{
	return (struct listener){
		.name = "metrics",
		.fd = fd,
		.tls = tls,
		.endpoints = endpoints,
		.authorize = authorize,
		.error_body = error_body,
		.error_type = "text/plain; charset=utf-8",
		.ctx = api,
	};
}
