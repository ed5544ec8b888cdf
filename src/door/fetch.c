#include "door/fetch.h"

#include "base/version.h"

#include <stdlib.h>

/* See node/network/own_egress.c. */
static int proxy_find(struct arena *a, struct http_client *c, struct err *e)
{
	struct str proxy = str_of(getenv(c->tls ? "https_proxy" : "http_proxy"));

	if (!proxy.n || proxy_is_bypassed(str_of(getenv("no_proxy")), c->host, c->port))
		return 0;
	return proxy_parse(a, proxy, &c->proxy, e);
}

int door_fetch(struct arena *a, struct str address, struct tls_trust trust, size_t max,
               struct str *body, struct err *e)
{
	struct str headers = arena_printf(a, "User-Agent: triton/%s\r\n", triton_version);
	struct http_client c = { .trust = trust };
	struct http_head head = { 0 };
	struct url url;
	int rc;

	if (url_parse(a, address, &url, e))
		return -1;
	c.host = url.host;
	c.port = url.port;
	c.tls = str_is(url.scheme, "https");
	rc = proxy_find(a, &c, e) ?: http_request(&c, "GET", url.path, headers, STR_NONE, &head, e);
	if (rc == 0 && head.status == 200)
		rc = http_body(&c, a, max, body, e);
	http_client_release(&c);
	return rc ?: head.status;
}
