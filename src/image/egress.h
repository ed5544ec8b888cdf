/* Applies the operator's mirrors, insecure registries and proxies (model/network/egress.h). */
#ifndef IMAGE_EGRESS_H
#define IMAGE_EGRESS_H

#include "http/client.h"
#include "image/address_filter.h"
#include "model/network/egress.h"

#define EGRESS_LIST_MAX 64 /* mirrors, and insecure registries */

/* Checks the flags, and takes the proxies from the environment. EINVAL names the flag. A proxy
 * that cannot be used fails the requests that need it, not the start of the node. */
int egress_init(struct egress *settings, struct err *e);

/* The settings travel to the node role in a memfd, because `ps` would show a password in argv. */
int egress_to_fd(const struct egress *settings, struct err *e);
int egress_from_fd(struct arena *a, int fd, struct egress *out, struct err *e); /* closes fd */

struct egress egress_redact(struct arena *a, const struct egress *settings);

struct mirror {
	struct str registry; /* as in references: "docker.io" */
	struct str text;     /* of the URL */
	struct url url;
};
int mirror_parse(struct arena *a, struct str setting, struct mirror *out, struct err *e);

/* The way to one origin. */
struct egress_route {
	struct url url;
	struct str addresses; /* from address_choose(); empty when only the proxy knows them */
	enum address_class class;
	struct http_proxy proxy;
	bool is_insecure; /* named by --insecure-registry */
};

/* Resolves route->url and fills in the rest. The scope also holds behind a proxy, for every host
 * that this node can resolve. Blocks. */
int egress_route(struct arena *a, const struct egress *settings, const struct address_scope *scope,
                 struct egress_route *route, struct err *e);

/* A client for the route, which borrows from it. The caller adds whom to trust. */
struct http_client egress_client(const struct egress_route *route);

struct str egress_user_agent(struct arena *a); /* a whole header line */

#endif
