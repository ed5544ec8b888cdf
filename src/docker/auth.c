/* Who is calling the Docker API: an account by its client certificate, or root on the local socket. */
#include "docker/docker.h"

#include "api/auth/access.h"
#include "api/auth/revocation.h"
#include "api/auth/session.h"
#include "base/log.h"
#include "base/version.h"

#include <errno.h>

/* The key is looked up for each request, as that of a certificate is. */
static int by_ssh_key(struct req *r, struct principal *p, struct err *e)
{
	struct str rest = str_of(r->conn->ssh_client);
	struct credential client = { 0 };
	auto_view t = { 0 };

	str_next(&rest, ' ', &client.account);
	str_next(&rest, ' ', &client.key);
	return api_view(r, &t, e) ?: api_authenticate(&t, &r->arena, &client, p, e);
}

static int identify(struct req *r, struct principal *p, struct err *e)
{
	if (*r->conn->ssh_client)
		return by_ssh_key(r, p, e);
	return session_token(r).n ? session_identify(r, p, e) : by_certificate(r, false, p, e);
}

int version_check(struct req *r, struct err *e)
{
	if (!r->api_major && !r->api_minor)
		return 0;
	if (r->api_major > 1 || r->api_minor > API_MINOR)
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
	if (p->actor.n)
		return err_set(e, EPERM, "acting as account %.*s gives no operator's rights; use --as %.*s, without --act-as", STR_ARG(p->login),
			       STR_ARG(p->actor));
	if (!p->operator_)
		return err_set(e, EPERM, "account %.*s is not an operator; ask one to do this, choose an operator's profile with --as, or run it as root on a node",
			       STR_ARG(p->login));
	p->stale = stale;
	if (stale)
		reply_header(r, "Triton-Stale", str_head(str_of(why.msg), 200));
	if (!str_is(r->head.method, "GET"))
		log_info("operator request", L("req_id", (const char *)r->id), L("account", p->login), L("key", p->key),
			 L("method", r->head.method), L("path", str_head(r->head.path, 200)));
	return api_admit(r, e);
}

int authorize_docker(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);

	r->principal = p;
	if (r->endpoint && r->endpoint->flags & PUBLIC)
		return version_check(r, e);
	if (r->conn->cert.n == 0 && !session_token(r).n && !*r->conn->ssh_client)
		return err_set(e, EACCES, "no client certificate; run `triton setup -k KEY` and use what it prints");
	if (r->endpoint && r->endpoint->flags & ADMIN)
		return authorize_operator(r, p, e);
	if (api_fresh(api_of(r), &r->arena, e) || identify(r, p, e) || version_check(r, e))
		return -1;
	if (p->account && p->account->suspended && !p->actor.n) /* it reads its bill, and has nothing more to lose */
		return req_owner(r, p->login, e) ?: docker_authorize_user(r, e);
	return api_admit(r, e) ?: docker_authorize_user(r, e);
}

int authorize_local(struct req *r, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);

	if (*r->conn->ssh_client)
		return authorize_docker(r, e);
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
