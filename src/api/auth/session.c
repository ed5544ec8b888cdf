#include "api/auth/session.h"

#include "api/auth/access.h"
#include "base/agreed_time.h"
#include "base/rand.h"
#include "codec/crypto/pubkey.h"

#include <errno.h>

#define PROTOCOL_HEADER "Sec-WebSocket-Protocol"

struct str session_token(struct req *r)
{
	struct str token = session_protocol_token(req_header(r, PROTOCOL_HEADER));

	if (r->conn->cert.n || req_header(r, "Authorization").p)
		return STR_NONE;
	return token.n ? token : req_header(r, "X-Auth-Token");
}

static struct str secret_new(struct req *r)
{
	struct str digits = rand_hex(&r->arena, SESSION_DIGITS);

	return arena_printf(&r->arena, "%.*s.%.*s", STR_ARG(who(r)->login), STR_ARG(digits));
}

/* 1: found, 0: it is gone. Root on a node has no key. */
static int key_added(struct view_txn *t, struct arena *a, const struct credential *c,
                     struct field_time *out, struct err *e)
{
	struct account_key key = { 0 };
	int found =
		c->key.n ? api_key_find(t, a, c, &key, e) : str_is(c->account, OPERATOR_ACCOUNT);

	*out = key.created;
	return found;
}

static int authenticate(struct req *r, struct str secret, bool is_link, struct str act_as,
                        struct principal *p, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct str login = session_secret_account(secret);
	struct str record = STR_NONE;
	struct portal_session s = { 0 };
	struct credential owner = { .account = login, .act_as = act_as };
	struct field_time added = { 0 };
	int found = 0;

	if (api_view(r, &t, e))
		return -1;
	if (login.n) {
		record = key_make(a, KEY_SESSION, login, hash_sha256_hex(a, secret));
		found = view_get(&t, a, record, portal_session_fields, &s, e);
	}
	/* A link's minute is left to the leader's clock, which began it. */
	if (found == 1)
		found = s.is_link == is_link && (is_link || agreed_now_ns() < s.expires.ns);
	owner.key = s.key;
	if (found == 1)
		found = key_added(&t, a, &owner, &added, e);
	if (found < 0)
		return -1;
	if (!found || added.ns != s.key_added.ns)
		return err_set(e, EACCES, "%s",
		               is_link ? "this link was already used or has expired"
		                       : "this session has ended");
	if (api_authenticate(&t, a, &owner, p, e))
		return -1;
	p->session = record;
	return 0;
}

int session_identify(struct req *r, struct principal *p, struct err *e)
{
	struct str secret, act_as;

	str_cut(session_token(r), SESSION_ACT_AS, &secret, &act_as);
	reply_header(r, "Cache-Control", STR("no-store"));
	if (http_header_has(&r->head, PROTOCOL_HEADER, "triton"))
		reply_header(r, PROTOCOL_HEADER, STR("triton"));
	return authenticate(r, secret, false, act_as, p, e);
}

/* A session is the operator's own, and would have an operator's rights. */
static int actor_refuse(struct req *r, struct err *e)
{
	if (!who(r)->actor.n)
		return 0;
	return err_set(e, EPERM,
	               "portal sessions belong to the operator's account; run `triton portal --as "
	               "%.*s --act-as %.*s`",
	               STR_ARG(who(r)->actor), STR_ARG(who(r)->login));
}

int session_link(struct req *r, struct str address, struct portal_link *link, struct err *e)
{
	struct str secret = secret_new(r);
	struct session_change in = { .link = hash_sha256_hex(&r->arena, secret),
		                     .key = who(r)->key,
		                     .seconds = link->seconds };
	const struct credential owner = { .account = who(r)->login, .key = who(r)->key };
	auto_view t = { 0 };

	if (session_token(r).n)
		return err_set(e, EPERM, "a session cannot renew itself; run `triton portal`");
	if (actor_refuse(r, e))
		return -1;
	if (!address.n)
		return err_set(e, EINVAL,
		               "this node has no portal: it was started with --cloudapi ''");
	if (api_view(r, &t, e) || key_added(&t, &r->arena, &owner, &in.key_added, e) < 0)
		return -1;
	view_end(&t);
	if (api_command(r, CMD_SESSION_LINK, session_change_fields, &in, NULL, NULL, e))
		return -1;
	link->url = arena_printf(&r->arena, "https://%.*s/--portal/#login=%s", STR_ARG(address),
	                         secret.p);
	link->account = who(r)->login;
	link->certificate = api_of(r)->portal.certificate;
	return 0;
}

int session_begin(struct req *r, struct str secret, struct str *token, struct err *e)
{
	struct session_change in = { .link = hash_sha256_hex(&r->arena, secret) };

	r->principal = arena_new(&r->arena, struct principal);
	if (api_fresh(api_of(r), &r->arena, e) ||
	    authenticate(r, secret, true, STR_NONE, r->principal, e))
		return -1;
	*token = secret_new(r);
	in.token = hash_sha256_hex(&r->arena, *token);
	return api_command(r, CMD_SESSION_BEGIN, session_change_fields, &in, NULL, NULL, e);
}

int session_end(struct req *r, struct err *e)
{
	struct session_change in = { .key = who(r)->key };

	if (session_token(r).n)
		in.token = hash_sha256_hex(&r->arena, session_token(r));
	if (actor_refuse(r, e))
		return -1;
	return api_command(r, CMD_SESSION_END, session_change_fields, &in, NULL, NULL, e);
}
