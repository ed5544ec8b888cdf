/* The sessions that a client resumes; see tls_identity_resume_sessions(). A full handshake with two
 * certificates costs each side milliseconds, a resumed one a few hashes. */
#include "http/tls_private.h"

#include "base/clock.h"
#include "codec/crypto/sha256.h"

#include <stdlib.h>

struct tls_dialed {
	pthread_mutex_t lock;
	struct dialed_session {
		unsigned char server[TLS_SERVER_KEY];
		br_ssl_session_parameters parameters;
		int64_t until_ms;
		struct str cert; /* the server's */
	} v[TLS_SESSIONS];       /* by the first byte of `server` */
};

void tls_identity_resume_sessions(struct tls_identity *i)
{
	i->dialed = calloc(1, sizeof *i->dialed);
	if (!i->dialed)
		abort();
	pthread_mutex_init(&i->dialed->lock, NULL);
}

static void drop(struct dialed_session *s)
{
	free((void *)s->cert.p);
	secret_wipe(s, sizeof *s);
}

void tls_dialed_free(struct tls_dialed *all)
{
	for (size_t i = 0; all && i < TLS_SESSIONS; i++)
		drop(&all->v[i]);
	free(all);
}

void tls_server_key(const char *host, const struct tls_trust *trust,
                    unsigned char key[TLS_SERVER_KEY])
{
	const struct str parts[] = { str_of(host ?: ""), trust->ca_pem, trust->pin };
	const bool flags[] = { trust->successors, trust->insecure };
	struct sha256 sum;

	sha256_init(&sum);
	for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
		sha256_add(&sum, &parts[i].n, sizeof parts[i].n);
		sha256_add(&sum, parts[i].p, parts[i].n);
	}
	sha256_add(&sum, flags, sizeof flags);
	sha256_end(&sum, key);
}

bool tls_dialed_offer(struct tls_dialed *all, const unsigned char key[TLS_SERVER_KEY],
                      struct tls *t)
{
	const struct dialed_session *s = &all->v[key[0]];
	bool found;

	pthread_mutex_lock(&all->lock);
	found = s->until_ms > clock_mono_ms() && memcmp(s->server, key, TLS_SERVER_KEY) == 0;
	if (found) {
		br_ssl_engine_set_session_parameters(&t->eng, &s->parameters);
		tls_keep_cert(t, s->cert.p, s->cert.n);
	}
	pthread_mutex_unlock(&all->lock);
	return found;
}

void tls_dialed_save(struct tls_dialed *all, const unsigned char key[TLS_SERVER_KEY],
                     const struct tls *t)
{
	struct dialed_session *s = &all->v[key[0]];
	char *cert = malloc(t->c.cert.n);

	if (!cert)
		abort();
	memcpy(cert, t->c.cert.p, t->c.cert.n);
	pthread_mutex_lock(&all->lock);
	drop(s);
	memcpy(s->server, key, TLS_SERVER_KEY);
	br_ssl_engine_get_session_parameters(&t->eng, &s->parameters);
	s->until_ms = clock_mono_ms() + TLS_SESSION_MS;
	s->cert = str_make(cert, t->c.cert.n);
	pthread_mutex_unlock(&all->lock);
}
