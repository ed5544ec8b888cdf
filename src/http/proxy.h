/* The values of HTTP_PROXY, HTTPS_PROXY and NO_PROXY, read by the rules of Go's net/http. Pure. */
#ifndef HTTP_PROXY_H
#define HTTP_PROXY_H

#include "base/arena.h"
#include "base/err.h"

struct http_proxy {
	struct str host; /* empty: connect directly */
	int port;
	struct str authorization; /* a whole header line, or empty */
};

/* "[http://][USER:PASSWORD@]HOST[:PORT]". EINVAL; the message never contains the password. */
int proxy_parse(struct arena *a, struct str text, struct http_proxy *out, struct err *e);

/* The same text with user and password masked. */
struct str proxy_redact(struct arena *a, struct str text);

/* `no_proxy` is a comma-separated list of "*", CIDRs, addresses, domains (with their subdomains)
 * and ".domain" or "*.domain" (subdomains only). Addresses and domains may have a port. */
bool proxy_is_bypassed(struct str no_proxy, struct str host, int port);

#endif
