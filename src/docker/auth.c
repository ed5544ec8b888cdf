/* Who is calling the Docker API: an account by its client certificate, or root on the local socket. */
#include "docker/docker.h"

#include "api/access.h"
#include "api/session.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/map.h"
#include "base/version.h"
#include "codec/clientcert.h"

#include <errno.h>
#include <pthread.h>

#define CERTS_REMEMBERED  1024

/* Verifying a certificate takes milliseconds and gives the same result each time; what can change (the key, whose it is, the
 * account) is looked up for each request. */
struct known_cert {
	struct str login, md5;                        /* as the certificate says */
	int64_t    not_after;
};

static struct {
	pthread_mutex_t lock;
	struct map      certs;                        /* DER -> known_cert */
	struct arena    arena;
} known = { .lock = PTHREAD_MUTEX_INITIALIZER };

static bool known_get(struct arena *a, struct str der, struct known_cert *out)
{
	struct known_cert *k;

	pthread_mutex_lock(&known.lock);
	k = map_get(&known.certs, der);
	if (k)
		*out = (struct known_cert){ arena_str(a, k->login), arena_str(a, k->md5), k->not_after };
	pthread_mutex_unlock(&known.lock);
	return k != NULL;
}

static void known_put(struct str der, const struct known_cert *cert)
{
	struct known_cert *k;

	pthread_mutex_lock(&known.lock);
	if (known.certs.n >= CERTS_REMEMBERED) {      /* start over: cheaper than an order of use */
		map_release(&known.certs);
		arena_release(&known.arena);
	}
	k = arena_new(&known.arena, struct known_cert);
	*k = (struct known_cert){ arena_str(&known.arena, cert->login), arena_str(&known.arena, cert->md5), cert->not_after };
	map_put(&known.certs, der, k);
	pthread_mutex_unlock(&known.lock);
}

static int key_get(struct view_txn *t, struct arena *a, struct str login, struct str md5, struct account_key *key)
{
	struct err ignored;

	return api_key_find(t, a, &(struct credential){ .account = login, .key = md5 }, key, &ignored) == 1 && str_eq(key->fingerprint, md5);
}

/* In which account is the key to be looked for? STR_NONE: in none. Of a certificate without a login, from another tool, the key itself tells. */
static struct str login_of(struct view_txn *t, struct arena *a, struct str login, struct str md5)
{
	struct err ignored;
	struct view_scan s;
	struct str k, v, found = STR_NONE;

	if (login.n && account_login_check(login, &ignored) == 0)
		return login;
	if (view_scan(t, &s, key_prefix(a, "K", md5, STR_NONE), &ignored))
		return STR_NONE;
	if (view_next(&s, &k, &v))
		found = arena_str(a, str_drop(k, (size_t)str_rfind(k, '/') + 1));
	view_scan_end(&s);
	return found;
}

static struct str key_find(void *ctx, struct arena *a, struct str login, struct str md5)
{
	struct account_key key = { 0 };

	login = login_of(ctx, a, login, md5);
	return login.n && key_get(ctx, a, login, md5, &key) == 1 ? key.line : STR_NONE;
}

static int refused(struct err *e)
{
	return err_set(e, EACCES, "no account goes with this client certificate; run `triton setup -k KEY` with a key of your account");
}

static int by_certificate(struct req *r, struct principal *p, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct known_cert cert;
	int64_t now = clock_wall_ns() / 1000000000;
	struct str login;

	if (api_view(r, &t, e))
		return -1;
	if (!known_get(a, r->conn->cert, &cert)) {
		struct clientcert cc;

		if (clientcert_account(a, r->conn->cert, now, key_find, &t, &cc, e)) {
			e->code = EACCES;
			return -1;
		}
		cert = (struct known_cert){ cc.login, cc.md5, cc.cert.not_after };
		known_put(r->conn->cert, &cert);
	}
	if (now > cert.not_after)
		return err_set(e, EACCES, "the client certificate has expired; run `triton setup -k KEY` again");
	login = login_of(&t, a, cert.login, cert.md5);
	if (!cert.md5.n)
		return refused(e);
	if (api_authenticate(&t, a, &(struct credential){ .account = login, .key = cert.md5 }, p, e) == 0)
		return 0;
	if (e->code == EACCES)
		return refused(e);
	if (e->code == EPERM)                         /* disabled */
		e->code = EACCES;
	return -1;
}

static int identify(struct req *r, struct principal *p, struct err *e)
{
	return session_token(r).n ? session_identify(r, p, e) : by_certificate(r, p, e);
}

int version_check(struct req *r, struct err *e)
{
	if (!r->api_major && !r->api_minor)
		return 0;
	if (r->api_major > 1 || r->api_minor > 50)
		return err_set(e, EINVAL, "client version %d.%d is too new. Maximum supported API version is %s", r->api_major, r->api_minor, API_VERSION);
	if (r->api_major < 1 || r->api_minor < 24)
		return err_set(e, EINVAL, "client version %d.%d is too old. Minimum supported API version is %s, please upgrade your client to a newer version",
			       r->api_major, r->api_minor, API_VERSION_MIN);
	return 0;
}

static int authorize_operator(struct req *r, struct principal *p, struct err *e)
{
	struct err why = { 0 };
	bool stale = api_fresh(api_of(r), &r->arena, &why) != 0;

	if (stale && !(r->endpoint->flags & STALE_OK))
		return err_set(e, why.code, "%s", why.msg);
	if (identify(r, p, e) || version_check(r, e))
		return -1;
	if (p->user.n)
		return err_set(e, EPERM, "user %.*s may not do this: a user is never an operator", STR_ARG(p->user));
	if (!p->operator_)
		return err_set(e, EPERM, "account %.*s is not an operator; an operator, or root on a node, can run `triton account operator %.*s on`",
			       STR_ARG(p->login), STR_ARG(p->login));
	p->stale = stale;
	if (stale)
		reply_header(r, "Triton-Stale", str_head(str_of(why.msg), 200));
	if (!str_is(r->head.method, "GET"))
		log_info("operator request", L("req_id", (const char *)r->id), L("account", p->login), L("key", p->key),
			 L("method", r->head.method), L("path", str_head(r->head.path, 200)));
	return req_owner(r, STR_NONE, e);
}

int authorize_docker(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);

	r->principal = p;
	if (r->endpoint && r->endpoint->flags & PUBLIC)
		return version_check(r, e);
	if (r->conn->cert.n == 0 && !session_token(r).n)
		return err_set(e, EACCES, "no client certificate; run `triton setup -k KEY` and use what it prints");
	if (r->endpoint && r->endpoint->flags & ADMIN)
		return authorize_operator(r, p, e);
	if (api_fresh(api_of(r), &r->arena, e) || identify(r, p, e) || version_check(r, e))
		return -1;
	return req_owner(r, p->operator_ ? STR_NONE : p->login, e) ?: docker_authorize_user(r, e);
}

int authorize_local(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);

	*p = (struct principal){ .login = STR(OPERATOR_ACCOUNT), .operator_ = true, .local = true };
	r->principal = p;
	if (r->conn->uid != 0)
		return err_set(e, EPERM, "the local socket is for root; in a container that is --userns=host");
	/* Root looks at what is here also when the others cannot be reached. */
	p->stale = !(r->endpoint && r->endpoint->flags & PUBLIC) && api_fresh(api_of(r), &r->arena, e);
	if (p->stale)
		reply_header(r, "Triton-Stale", str_head(str_of(e->msg), 200));
	return version_check(r, e);
}

void docker_headers(struct req *r, struct buf *b)
{
	(void)r;
	buf_printf(b, "Api-Version: %s\r\nDocker-Experimental: false\r\nOstype: linux\r\nServer: Triton/%s (linux)\r\n", API_VERSION, triton_version);
}
