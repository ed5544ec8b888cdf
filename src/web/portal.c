#include "web/portal.h"

#include "api/auth/access.h"
#include "api/auth/revocation.h"
#include "api/auth/session.h"
#include "codec/json_format.h"

#define LOGIN_MAX   1024
#define SESSION_MAX 16384

struct login {
	struct str secret, token;
};

static const struct field login_fields[] = {
	FIELD(0, login, secret, "secret", FIELD_OMIT_EMPTY),
	FIELD(0, login, token, "token", 0),
	FIELD_END,
};

static int sign_in(struct req *r, struct err *e)
{
	struct login in = { 0 }, out = { 0 };
	struct str body;

	if (req_body(r, LOGIN_MAX, &body, e) ||
	    json_decode(&r->arena, body, login_fields, &in, e) ||
	    session_begin(r, in.secret, &out.token, e))
		return -1;
	return reply(r, 201, login_fields, &out, e);
}

static int sign_out(struct req *r, struct err *e)
{
	return session_end(r, e) ? -1 : reply_empty(r, 204, e);
}

static int show_session(struct req *r, struct err *e)
{
	const struct principal *p = who(r);
	struct buf *out = reply_buf(r, SESSION_MAX);
	struct str may = req_query(r, "may");

	json_printf(out, "{'account':'%.*s',", STR_ARG(p->login));
	if (p->actor.n)
		json_printf(out, "'actor':'%.*s',", STR_ARG(p->actor));
	if (p->user.n)
		json_printf(out, "'user':'%.*s',", STR_ARG(p->user));
	if (may.n) /* to any object at all */
		json_printf(out, "'may':%s,",
		            JSON_BOOL_ARG(!api_authorize(r, arena_cstr(&r->arena, may),
		                                         &(struct policy_resource){ 0 }, e)));
	json_printf(out, "'operator':%s,'datacenter':'%.*s','quorum':%s}",
	            JSON_BOOL_ARG(p->operator_), STR_ARG(api_of(r)->datacenter),
	            JSON_BOOL_ARG(!p->stale));
	return reply_json(r, 200, out, e);
}

static const struct endpoint endpoints[] = {
	{ .method = GET, .path = "/", .fn = portal_asset, .flags = PUBLIC },
	{ .method = GET, .path = "/{file...}", .fn = portal_asset, .flags = PUBLIC },
	{ .method = POST, .path = "/session", .fn = sign_in, .flags = PUBLIC },
	{ .method = GET,
	  .path = "/session",
	  .fn = show_session,
	  .flags = STALE_OK,
	  .options = "may" },
	{ .method = DELETE, .path = "/session", .fn = sign_out },
	{ 0 },
};

static int authorize(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);
	bool stale;

	if (!r->endpoint || r->endpoint->flags & PUBLIC)
		return 0;
	stale = api_fresh(api_of(r), &r->arena, e) != 0;
	if ((stale && !(r->endpoint->flags & STALE_OK)) || session_identify(r, p, e))
		return -1;
	p->stale = stale;
	r->principal = p;
	return api_admit(r, e);
}

/* xterm.js needs inline styles. Trusted Types without a policy make innerHTML and its like throw.
 */
static void headers(struct req *r, struct buf *b)
{
	(void)r;
	buf_puts(b,
	         "Content-Security-Policy: default-src 'self'; style-src 'self' 'unsafe-inline'; "
	         "base-uri 'none'; form-action 'none'; frame-src 'none'; object-src 'none'; "
	         "frame-ancestors 'none'; require-trusted-types-for 'script'\r\n"
	         "Cross-Origin-Opener-Policy: same-origin\r\n"
	         "Referrer-Policy: no-referrer\r\n"
	         "X-Content-Type-Options: nosniff\r\n");
}

struct listener portal_listener(struct api *api)
{
	return (struct listener){
		.name = "portal",
		.endpoints = endpoints,
		.authorize = authorize,
		.headers = headers,
		.ctx = api,
	};
}
