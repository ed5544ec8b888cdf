/* Alerts and heartbeats leave through a pull process, under the rules for downloads from a URL. No
 * redirect is followed, and nothing of the answer but its status is passed on. No error has more of
 * the URL than its host, since the rest is a secret. */
#include "http/basic_auth.h"
#include "image/egress.h"
#include "image/pull.h"

#include <errno.h>

#define ANSWER_MS 15000

/* ntfy takes any JSON if these headers say where its text is. Other receivers ignore them. */
#define POST_HEADERS                                            \
	"Content-Type: application/json\r\nX-Template: yes\r\n" \
	"X-Title: {{.title}}\r\nX-Message: {{.message}}\r\n"

int pull_webhook(struct pull *p, struct last_lines *last, struct err *e)
{
	const struct address_scope scope = { .most = ADDRESS_PRIVATE,
		                             .is_filtered = !p->start.is_private_ok };
	const char *allowed = p->start.is_private_ok
	                              ? "a machine outside the data center"
	                              : "a public one that block-outgoing leaves open";
	struct str body = p->start.call.message, login, headers;
	struct egress_route route = { 0 };
	struct http_head head = { 0 };
	struct http_client c;
	int rc;

	if (url_parse_with_login(p->arena, p->start.call.ref, &route.url, &login, e))
		return err_set(e, EINVAL, "the URL is malformed");
	if (egress_route(p->arena, &p->start.egress, &scope, &route, e)) {
		if (e->code != EACCES)
			return -1;
		return err_set(e, EACCES, "alerts may not go to the address of %.*s; use %s",
		               STR_ARG(route.url.host), allowed);
	}
	c = egress_client(&route);
	c.trust.ca_pem = p->ca_pem;
	c.stall_ms = ANSWER_MS;
	headers = arena_printf(p->arena, "%s%s%s", egress_user_agent(p->arena).p, login.p,
	                       body.n ? POST_HEADERS : "");
	rc = http_request(&c, body.n ? "POST" : "GET", route.url.path, headers, body, &head, e);
	if (rc && strstr(e->msg, TLS_ALERT_VERSION))
		err_set(e, e->code,
		        "%.*s accepts only TLS 1.3, which triton does not speak; allow TLS 1.2 "
		        "there",
		        STR_ARG(route.url.host));
	if (rc == 0 && head.status / 100 != 2)
		rc = err_set(e, EIO, "%.*s answered with status %d", STR_ARG(route.url.host),
		             head.status);
	http_client_release(&c);
	strs_add(p->arena, &last->status, STR("delivered"));
	return rc;
}
