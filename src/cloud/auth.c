/* Who signed this request? Every refusal looks the same from outside and takes about the same time, so that nobody learns which
 * accounts and keys exist; the reason goes to the log. */
#include "cloud/cloud.h"

#include "api/auth/revocation.h"
#include "api/auth/session.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/log.h"
#include "cloud/rbac.h"
#include "codec/crypto/httpsig.h"
#include "model/keys.h"
#include "store/view_records.h"

#include <errno.h>

#define VERSION_LEAST 7
#define VERSION_MOST  9

static int refused(struct err *e)
{
	return err_set(e, EACCES, "Invalid authorization credentials supplied");
}

/* --- keys --------------------------------------------------------------------------------------------- */

int cloud_keys(struct req *r, struct view_txn *t, struct str login, struct account_keys *out, struct err *e)
{
	*out = (struct account_keys){ 0 };
	return view_list(t, &r->arena, key_prefix(&r->arena, "k", login, STR_NONE), account_key_fields, sizeof(*out->v), out, e);
}

const struct account_key *cloud_key_find(const struct account_keys *keys, struct str name)
{
	const struct account_key *named = NULL;

	for (size_t i = 0; i < keys->n; i++) {
		const struct account_key *k = &keys->v[i];

		if (str_eq(name, k->fingerprint) || str_eq(name, k->sha256))
			return k;
		if (!named && str_eq(name, k->name))
			named = k;
	}
	return named;
}

/* Whose is this key? Clients that know only the key (triton setup) ask without a login. */
static int login_of_key(struct req *r, struct view_txn *t, struct str md5, struct str *login, struct err *e)
{
	struct str prefix;
	struct pair first;
	int found;

	*login = STR_NONE;
	if (md5.n != 47)
		return 0;
	prefix = key_prefix(&r->arena, "K", md5, STR_NONE);
	found = view_first(t, prefix, prefix, &first, e);
	if (found == 1)
		*login = arena_str(&r->arena, str_drop(first.key, (size_t)str_rfind(first.key, '/') + 1));
	return found < 0 ? -1 : 0;
}

/* The key that the request names: 1 found, 0 not. */
static int find_key(struct req *r, const struct httpsig *sig, struct credential *c, struct pubkey *key, struct err *e)
{
	auto_view t = { 0 };
	struct account_key k;
	int found;

	*c = (struct credential){ .account = sig->login, .user = sig->user, .key = sig->key };
	if (view_begin(cloud_of(r)->view, &t, e) || (!c->account.n && login_of_key(r, &t, sig->key, &c->account, e)))
		return -1;
	found = api_key_find(&t, &r->arena, c, &k, e);
	c->key = k.fingerprint;
	return found <= 0 ? found : pubkey_parse_line(&r->arena, k.line, key, NULL, NULL) == 0;
}

/* --- the signature ------------------------------------------------------------------------------------ */

bool cloud_is_read(const struct req *r)
{
	return str_is(r->head.method, "GET") || str_is(r->head.method, "HEAD");
}

struct str cloud_client_address(const struct req *r)
{
	struct str host, port;

	return host_port_cut(str_of(r->conn->peer), &host, &port) ? host : STR_NONE;
}

static int verify(struct req *r, struct str authorization, struct principal *p, struct err *e)
{
	auto_view t = { 0 };
	struct credential c;
	struct httpsig_request request = { r->head.method, r->head.target, r->head.headers };
	int64_t now = clock_wall_ns() / 1000000000;
	struct httpsig sig;
	struct pubkey key;
	struct ip from = { 0 };
	struct err why = { 0 };
	int found;

	if (httpsig_parse(&r->arena, authorization, &sig, e)) {
		e->code = EACCES;
		return -1;
	}
	found = find_key(r, &sig, &c, &key, e);
	if (found < 0)
		return -1;
	if (!found)
		key = pubkey_decoy(sig.kind);
	ip_parse(cloud_client_address(r), &from);
	if (httpsig_verify(&r->arena, &sig, &request, &key, now, &why) == 0 && found && !cloud_is_read(r) &&
	    !replay_admit(cloud_of(r)->replay, from, sig.sig, request.method, request.target, now, now + 2 * HTTPSIG_SKEW_S))
		err_set(&why, EKEYREJECTED, "this request came before, from another address");
	if (why.code || !found) {
		log_debug("signature refused", L("req_id", (const char *)r->id), L("key_id", str_head(sig.key_id, 200)),
			  L("err", (const char *)(found ? why.msg : "there is no such key")));
		return refused(e);
	}
	c.roles = req_query(r, "as-role");
	return view_begin(cloud_of(r)->view, &t, e) ?: api_authenticate(&t, &r->arena, &c, p, e);
}

/* --- versions ----------------------------------------------------------------------------------------- */

/* The highest major version of ours that one range ("~9", "^8.1", ">=7.2", "*", "9.0.0") admits; 0: none. */
static int range_best(struct str range)
{
	bool least = str_starts(range, STR(">"));
	struct str number, rest;
	int64_t major;

	while (range.n && (strchr("~^=><vV ", range.p[0])))
		range = str_drop(range, 1);
	if (range.n == 0 || str_starts(range, STR("*")) || str_starts(range, STR("x")))
		return VERSION_MOST;
	str_cut(range, '.', &number, &rest);
	str_cut(number, ' ', &number, &rest);
	if (!str_to_i64(number, &major) || major > VERSION_MOST)
		return 0;
	return least ? VERSION_MOST : major >= VERSION_LEAST ? (int)major : 0;
}

static int version_best(struct str ranges)
{
	struct str range;
	int best = 0;

	if (str_trim(ranges).n == 0)
		return VERSION_MOST;
	while (str_next(&ranges, '|', &range))        /* "a||b" has an empty field between */
		if (str_trim(range).n && range_best(str_trim(range)) > best)
			best = range_best(str_trim(range));
	return best;
}

bool cloud_version_fits(struct str ranges)
{
	return version_best(ranges) != 0;
}

static struct str version_asked(struct req *r)
{
	struct str ranges = req_header(r, "Accept-Version");

	return ranges.p ? ranges : req_header(r, "Api-Version");
}

int cloud_version(struct req *r)
{
	return version_best(version_asked(r));
}

/* An operator names the account in the path, as `triton --act-as` of npm does. For all others it does not exist: see cloud_owns(). */
static int follow_path(struct req *r, struct principal *p, struct err *e)
{
	struct str login = r->endpoint ? req_var(r, "account") : STR_NONE;
	auto_view t = { 0 };

	if (!login.n || str_is(login, "my") || str_eq(login, p->login))
		return 0;
	if (view_begin(cloud_of(r)->view, &t, e))
		return -1;
	return api_act_as(&t, &r->arena, login, p, e) && e->code != EPERM ? -1 : 0;
}

int cloud_authorize(struct req *r, struct err *e)
{
	static const struct account anonymous;
	struct principal *p = arena_new(&r->arena, struct principal);
	struct str authorization = req_header(r, "Authorization"), version = version_asked(r);

	if (!cloud_version_fits(version)) {
		err_set(e, EINVAL, "%.*s is not supported by this server: it speaks 7.0.0 to %s", STR_ARG(str_head(version, 60)), CLOUD_VERSION);
		reply_error(r, 449, e);
		return -1;
	}
	p->account = &anonymous;
	r->principal = p;
	if (!authorization.p && !session_token(r).n)
		return r->endpoint && r->endpoint->flags & CLOUD_PUBLIC ? 0 : err_set(e, EACCES, "You must make authenticated requests to use CloudAPI");
	if (api_fresh(cloud_of(r), &r->arena, e))
		return -1;
	budget_work();
	if ((authorization.p ? verify(r, authorization, p, e) : session_identify(r, p, e)) || follow_path(r, p, e) || api_admit(r, e))
		return -1;
	budget_work();                                /* now as the account */
	cloud_route_role_tags(r);
	if (!r->endpoint)
		return cloud_check_implemented(r, e);
	return req_var(r, "account").p && cloud_owns(r, e) ? -1 : cloud_authorize_route(r, e);
}

int cloud_owns(struct req *r, struct err *e)
{
	struct str account = req_var(r, "account");

	if (str_is(account, "my") || str_eq(account, cloud_caller(r)->login))
		return 0;
	return err_set(e, ENOENT, "%.*s does not exist", STR_ARG(str_head(account, 64)));
}
