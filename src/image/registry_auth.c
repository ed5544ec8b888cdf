/* Authentication at a registry: basic, or a token from the server it names (Docker Registry v2 authentication). */
#include "image/registry_private.h"

#include "base/clock.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <errno.h>

#define TOKEN_MAX (64 << 10)
#define LIFE_DEFAULT_S 60                             /* of a token without expires_in, by the specification */
#define LIFE_MAX_S     86400

struct token_answer { struct str token, access_token; struct raw expires_in; };
static const struct field token_fields[] = {
	FIELD(0, token_answer, token,        "token",        0),
	FIELD(0, token_answer, access_token, "access_token", 0),
	FIELD(0, token_answer, expires_in,   "expires_in",   0),
	FIELD_END
};

struct challenge { struct str realm, service, scope; };

static bool is_header_safe(struct str s)
{
	size_t i;

	for (i = 0; i < s.n; i++)
		if (s.p[i] < ' ' || s.p[i] == 0x7f)
			return false;
	return true;
}

static struct str basic_header(struct arena *a, const struct registry_config *c)
{
	struct str pair = arena_printf(a, "%.*s:%.*s", STR_ARG(c->username), STR_ARG(c->password));
	struct str text = base64_encode(a, pair);

	return arena_printf(a, "Authorization: Basic %.*s\r\n", STR_ARG(text));
}

static struct str bearer_header(struct arena *a, struct str token)
{
	return arena_printf(a, "Authorization: Bearer %.*s\r\n", STR_ARG(token));
}

/* key="value",key=value,... after the scheme's name. RFC 9110 section 11.2, without escapes in quoted strings. */
static void parse_challenge(struct str s, struct challenge *c)
{
	while (s.n) {
		struct str key, val;

		if (!str_cut(s, '=', &key, &s))
			return;
		if (s.n && s.p[0] == '"') {
			s = str_drop(s, 1);
			str_cut(s, '"', &val, &s);
			str_cut(s, ',', &(struct str){ 0 }, &s);
		} else {
			str_cut(s, ',', &val, &s);
		}
		key = str_trim(key);
		if (str_eq_nocase(key, STR("realm")))
			c->realm = val;
		else if (str_eq_nocase(key, STR("service")))
			c->service = val;
		else if (str_eq_nocase(key, STR("scope")))
			c->scope = val;
	}
}

static int parse_token(struct registry *r, struct registry_auth_state *auth, struct str body, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct token_answer t = { 0 };
	struct str token;
	int64_t life_s;

	if (json_decode(&a, body, token_fields, &t, e))
		return err_wrap(e, "the token server's answer");
	token = t.token.n ? t.token : t.access_token;
	if (!token.n || token.n > 16384 || !is_header_safe(token))
		return err_set(e, EBADMSG, "the token server's answer holds no token");
	if (!str_to_i64(t.expires_in.json, &life_s) || life_s <= 0)
		life_s = LIFE_DEFAULT_S;
	auth->header = bearer_header(&r->arena, token);
	auth->renew_ms = clock_boot_ms() + (life_s < LIFE_MAX_S ? life_s : LIFE_MAX_S) * 1000 * 3 / 4;
	return 0;
}

/* GET realm?service&scope, with the user's name and password if there are any; an identity token is exchanged by POST. */
static int token_request(struct registry *r, struct arena *a, const struct registry_auth_state *auth, struct registry_request *q, struct err *e)
{
	auto_buf query = BUF_INIT(32 << 10);
	bool post = r->c.identity_token.n && !auth->is_anonymous;
	const char *next = post ? "%20" : "&scope=";  /* OAuth 2 knows each parameter once (RFC 6749 section 3.2) */
	struct challenge c = { 0 };

	parse_challenge(auth->challenge, &c);
	*q = (struct registry_request){ .method = post ? "POST" : "GET" };
	if (url_parse(a, c.realm, &q->url, e))
		return -1;
	buf_puts(&query, "service=");
	http_escape(&query, c.service);
	if (r->c.is_push && !auth->is_anonymous) {    /* all that will be needed, whatever was asked for first */
		buf_printf(&query, "&scope=repository%%3A%.*s%%3Apull%%2Cpush", STR_ARG(r->c.ref.path));
		for (size_t i = 0; i < r->c.sources.n; i++)
			buf_printf(&query, "%srepository%%3A%.*s%%3Apull", next, STR_ARG(r->c.sources.v[i]));
	} else if (c.scope.n) {
		buf_puts(&query, "&scope=");
		http_escape(&query, c.scope);
	} else if (r->c.ref.path.n) {                 /* none for a login: only who we are matters */
		buf_printf(&query, "&scope=repository%%3A%.*s%%3Apull", STR_ARG(r->c.ref.path));
	}
	if (post) {
		buf_puts(&query, "&client_id=triton&grant_type=refresh_token&refresh_token=");
		http_escape(&query, r->c.identity_token);
		q->headers = STR("Content-Type: application/x-www-form-urlencoded\r\n");
		q->body = arena_str(a, buf_as_str(&query));
	} else {
		if (r->c.username.n && !auth->is_anonymous) {
			buf_puts(&query, "&account=");
			http_escape(&query, r->c.username);
			q->authorization = basic_header(a, &r->c);
		}
		q->url.path = arena_printf(a, "%.*s%c%.*s", STR_ARG(q->url.path), str_find(q->url.path, '?') < 0 ? '?' : '&',
		                           STR_ARG(buf_as_str(&query)));
	}
	return buf_ok(&query) && q->authorization.n < query.max ? 0 : err_set(e, EFBIG, "credentials are too long");
}

/* A container can publish a registry on loopback, which would be told what other services of this machine answer. On another machine, or
 * for a registry that the operator named, a token server may have any port. */
static struct http_client *token_client(struct registry *r, const struct url *url, struct err *e)
{
	struct http_client *to = registry_client(r, url, e);
	enum address_class class;
	struct err ignored;

	if (!to || r->route.class != ADDRESS_LOOPBACK || url->port == r->route.url.port || r->route.is_insecure || r->c.mirror.n || !to->address.n ||
	    r->other_is_published)
		return to;
	http_client_release(to);                      /* a redirect may have left it open to such an address */
	if (address_find(&r->other_arena, to->host, ADDRESS_PRIVATE, false, &to->address, &class, &ignored))
		return err_set_null(e, EACCES, "%.*s:%d is not asked: on the node itself it has the registry's port, unless "
		                    "triton serve --insecure-registry names the registry", STR_ARG(url->host), url->port);
	return to;
}

/* Follows redirects. Credentials are dropped at the first that leaves the realm's origin. */
static int ask_token_server(struct registry *r, struct arena *a, struct registry_request *q, struct http_client **from, struct http_head *h,
                            struct err *e)
{
	const struct url realm = q->url;

	for (int hops = 0, limits = 0; hops <= REGISTRY_REDIRECTS; hops++) {
		*from = token_client(r, &q->url, e);
		do {
			if (!*from || registry_send(*from, q, h, e))
				return -1;
		} while (h->status == 429 && registry_wait_out_limit(r, h, limits++));
		if (!http_is_redirect(h))
			return 0;
		if (url_resolve(a, &q->url, http_header(h, "Location"), e))
			return -1;
		if (!url_same_origin(&q->url, &realm) || (q->body.n && h->status < 307))
			*q = (struct registry_request){ .method = "GET", .url = q->url };
	}
	return err_set(e, ELOOP, "it redirects more than %d times", REGISTRY_REDIRECTS);
}

static int fetch_token(struct registry *r, struct registry_auth_state *auth, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct registry_request q;
	struct http_client *from;
	struct http_head h;
	struct str body;

	if (token_request(r, &a, auth, &q, e) || ask_token_server(r, &a, &q, &from, &h, e))
		return err_wrap(e, "token server");
	if (h.status == 429)
		return registry_bad(r, from, &h, NULL, e);
	if (r->c.ref.path.n && (h.status == 403 || (h.status == 401 && !q.body.n && !q.authorization.n)))
		return registry_denied(r, STR_NONE, e);
	if (h.status == 401 || h.status == 403)
		return err_set(e, EACCES, "unauthorized: incorrect username or password");
	if (h.status != 200)
		return err_set(e, EPROTO, "the token server %.*s answered %d", STR_ARG(q.url.host), h.status);
	return http_body(from, &a, TOKEN_MAX, &body, e) ? err_wrap(e, "token server") : parse_token(r, auth, body, e);
}

int auth_renew(struct registry *r, struct registry_auth_state *auth, struct err *e)
{
	return auth->renew_ms && clock_boot_ms() >= auth->renew_ms ? fetch_token(r, auth, e) : 0;
}

/* A registry may take several kinds, each in a header of its own. Of those we know a token is the one that can be had without
 * credentials. */
static struct str challenge_of(const struct http_head *h)
{
	struct str best = http_header(h, "WWW-Authenticate"), scheme, rest;

	for (size_t i = 0; i < h->headers.n; i++) {
		const struct pair *p = &h->headers.v[i];

		if (!str_eq_nocase(p->key, STR("WWW-Authenticate")))
			continue;
		str_cut(p->val, ' ', &scheme, &rest);
		if (str_eq_nocase(scheme, STR("Bearer")))
			return p->val;
		if (str_eq_nocase(scheme, STR("Basic")))
			best = p->val;
	}
	return best;
}

int auth_answer(struct registry *r, struct registry_auth_state *auth, const struct http_head *h, struct err *e)
{
	struct str header = challenge_of(h), scheme, rest;

	str_cut(header, ' ', &scheme, &rest);
	if (str_eq_nocase(scheme, STR("Basic"))) {
		if (!r->c.username.n || auth->is_anonymous)
			return err_set(e, EACCES, "no basic auth credentials");
		if (str_starts(auth->header, STR("Authorization: Basic")))
			return err_set(e, EACCES, "unauthorized: incorrect username or password");
		*auth = (struct registry_auth_state){ .header = basic_header(&r->arena, &r->c) };
		return 0;
	}
	if (!str_eq_nocase(scheme, STR("Bearer")))
		return err_set(e, EACCES, "unauthorized: the registry asks for a kind of authentication we do not know");
	if (r->c.registry_token.n && !auth->is_anonymous) {
		if (auth->header.n || !is_header_safe(r->c.registry_token))
			return err_set(e, EACCES, "unauthorized: the registry refused the token");
		auth->header = bearer_header(&r->arena, r->c.registry_token);
		return 0;
	}
	auth->challenge = arena_str(&r->arena, rest);
	return fetch_token(r, auth, e);
}
