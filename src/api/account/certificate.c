/* The caller behind a TLS client certificate. */
#include "api/auth/access.h"

#include "base/clock.h"
#include "base/map.h"
#include "codec/crypto/clientcert.h"
#include "store/view_records.h"

#include <errno.h>
#include <pthread.h>

#define CERTS_REMEMBERED  1024

/* Verifying a certificate takes milliseconds and gives the same result each time; what can change (the key, whose it is, the
 * account) is looked up for each request. */
struct known_cert {
	struct str login, actor, md5;                 /* as the certificate says */
	int64_t    not_after;
	bool       metrics_only;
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
		*out = (struct known_cert){ arena_str(a, k->login), arena_str(a, k->actor), arena_str(a, k->md5), k->not_after, k->metrics_only };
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
	*k = (struct known_cert){ arena_str(&known.arena, cert->login), arena_str(&known.arena, cert->actor),
				  arena_str(&known.arena, cert->md5), cert->not_after, cert->metrics_only };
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
	struct str prefix;
	struct pair first;

	if (login.n && account_login_check(login, &ignored) == 0)
		return login;
	prefix = key_prefix(a, "K", md5, STR_NONE);
	if (view_first(t, prefix, prefix, &first, NULL) != 1)
		return STR_NONE;
	return arena_str(a, str_drop(first.key, (size_t)str_rfind(first.key, '/') + 1));
}

static struct str key_find(void *ctx, struct arena *a, struct str login, struct str md5)
{
	struct credential c = { .account = login_of(ctx, a, login, md5), .key = md5 };
	struct account_key key = { 0 };
	struct err ignored;

	api_credential_resolve(ctx, a, &c, &ignored);
	return c.account.n && key_get(ctx, a, c.account, md5, &key) == 1 ? key.line : STR_NONE;
}

static int refused(struct err *e)
{
	return err_set(e, EACCES, "no account goes with this client certificate; run `triton setup -k KEY` with a key of your account");
}

int by_certificate(struct req *r, bool for_metrics, struct principal *p, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct known_cert cert;
	int64_t now = clock_wall_ns() / 1000000000;
	struct credential c;

	if (api_view(r, &t, e))
		return -1;
	if (!known_get(a, r->conn->cert, &cert)) {
		struct clientcert cc;

		if (clientcert_account(a, r->conn->cert, now, key_find, &t, &cc, e)) {
			e->code = EACCES;
			return -1;
		}
		cert = (struct known_cert){ cc.login, cc.actor, cc.md5, cc.cert.not_after, cc.metrics_only };
		known_put(r->conn->cert, &cert);
	}
	if (cert.metrics_only && !for_metrics)
		return err_set(e, EACCES, "client certificate is not for Docker clients");
	if (now > cert.not_after)
		return err_set(e, EACCES, "the client certificate has expired; run `triton setup -k KEY` again");
	if (!cert.md5.n)
		return refused(e);
	c = (struct credential){ .account = login_of(&t, a, cert.login, cert.md5), .key = cert.md5 };
	if (cert.actor.n)                             /* named, since any account can add the operator's public key to itself */
		c = (struct credential){ .account = cert.actor, .key = cert.md5, .act_as = cert.login };
	else if (api_credential_resolve(&t, a, &c, e))
		return -1;
	c.reads_bill = r->endpoint && strcmp(r->endpoint->path, "/triton/v1/bill") == 0;
	if (api_authenticate(&t, a, &c, p, e) == 0)
		return 0;
	if (e->code == EACCES)
		return refused(e);
	if (e->code == EPERM)                         /* disabled, suspended, or no operator */
		e->code = EACCES;
	return -1;
}
