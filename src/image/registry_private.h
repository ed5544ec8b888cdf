/* Inside the registry client: registry_transport.c (requests), registry.c (manifests, blobs), registry_push.c (uploads),
 * registry_auth.c (who we are). */
#ifndef IMAGE_REGISTRY_PRIVATE_H
#define IMAGE_REGISTRY_PRIVATE_H

#include "image/registry.h"

#define REGISTRY_TRIES 5
#define REGISTRY_REDIRECTS 5

/* Our authentication at one origin. Its strings are in the registry's arena. */
struct registry_auth_state {
	bool       is_anonymous;                      /* another origin than the registry's: it gets none of the user's credentials */
	struct str header;                            /* the Authorization line; "" before the first challenge */
	struct str challenge;                         /* the parameters that the token was fetched with */
	int64_t    renew_ms;                          /* when to fetch the next token, by clock_boot_ms; 0: never */
};

struct registry {
	struct registry_config c;
	struct arena arena;
	struct egress_route route;                    /* to the API; url.path is what comes before "/v2/" */
	bool       is_located;                        /* `route` is final */
	bool       is_open;                           /* locating it took a ping, which succeeded without credentials */
	struct tls_identity *identity;
	struct registry_auth_state auth;
	struct http_client api, other;                /* the registry itself; redirect targets and token servers */
	struct url other_origin;                      /* of `other`, in other_arena */
	bool       other_is_published;                /* it is one of the account's own ports */
	struct url answered_by;                       /* where the last registry_ask ended, in request_arena */
	struct arena other_arena, request_arena;
	struct url session;                           /* where the next upload may go, in `arena`; without a host: none is open */
};

struct registry_request {
	const char *method;
	struct url url;
	struct str headers, authorization;            /* whole lines */
	struct str body;
	const struct http_upload *upload;             /* instead of `body` */
	int        answer_ms;
};

/* Makes `route` final and `api` ready. A request does so by itself. */
int registry_prepare(struct registry *r, struct err *e);
/* The connection for a URL that the registry named, within the rules; valid until the next call. NULL with `e`. */
struct http_client *registry_client(struct registry *r, const struct url *url, struct err *e);
/* Exactly one request. */
int registry_send(struct http_client *to, const struct registry_request *q, struct http_head *h, struct err *e);
/* True after sleeping as a 429 asks. False for other answers, for the last attempt (from 0), and for a wait of over a minute. */
bool registry_wait_out_limit(const struct registry *r, const struct http_head *h, int attempt);

/* A request to the API, with authentication, redirects and retries after 429. *from is where the body comes from. */
int registry_ask(struct registry *r, const char *method, struct str path, struct str headers, struct str body,
                 struct http_client **from, struct http_head *h, struct err *e);
/* The sentence for an answer that is none of the good ones; `what` (may be NULL) was not found then. EAGAIN: worth another try. */
int registry_bad(struct registry *r, struct http_client *from, const struct http_head *h, const char *what, struct err *e);
/* We are not let in, or there is nothing: a hub does not say which. `said` may be "". */
int registry_denied(const struct registry *r, struct str said, struct err *e);
bool registry_is_passing(const struct err *e);        /* another try may do better */
void registry_pause(const struct registry *r, int attempt);

/* Before a request: replaces a token that is about to expire. Not every registry answers an old one with 401. */
int auth_renew(struct registry *r, struct registry_auth_state *auth, struct err *e);
/* After a 401: learn from WWW-Authenticate, get a token. EACCES when there is nothing more to try. */
int auth_answer(struct registry *r, struct registry_auth_state *auth, const struct http_head *h, struct err *e);

#endif
