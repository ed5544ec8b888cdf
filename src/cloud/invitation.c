#include "cloud/invitation.h"

#include "api/handler.h"
#include "base/budget.h"
#include "base/clock.h"
#include "codec/crypto/httpsig.h"
#include "codec/json.h"
#include "model/account/invitation.h"

#include <errno.h>
#include <pthread.h>

#define BODY_MAX     (32 << 10)
#define FAILURES_MAX 20 /* of one address in a minute */
#define SOURCES_MAX  256

static struct source {
	struct ip address;
	int64_t since_ms;
	int failures;
} sources[SOURCES_MAX];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

/* Adds to the failures of the request's address, and returns them. A new address takes the place of
 * the one whose minute began first. */
static int failures_add(const struct req *r, int more)
{
	int64_t now_ms = clock_mono_ms();
	struct source *s = NULL, *oldest = sources;
	struct ip from = { 0 };
	int failures = 0;

	ip_parse(cloud_client_address(r), &from);
	pthread_mutex_lock(&lock);
	for (struct source *it = sources; it < sources + SOURCES_MAX; it++) {
		if (it->failures && now_ms - it->since_ms < 60000 && ip_eq(it->address, from))
			s = it;
		if (it->since_ms < oldest->since_ms)
			oldest = it;
	}
	if (!s && more)
		*(s = oldest) = (struct source){ from, now_ms, 0 };
	if (s)
		failures = s->failures += more;
	pthread_mutex_unlock(&lock);
	return failures;
}

/* The target names the invitation, so a signature for anything else proves nothing here. */
static int key_prove(struct req *r, const struct invitation_answer *q, struct invitation_use *out,
                     struct err *e)
{
	const struct httpsig_request request = { r->head.method, r->head.target, r->head.headers };
	struct arena *a = &r->arena;
	struct httpsig sig;
	struct pubkey key;
	struct err why;

	if (pubkey_parse_line(a, q->key, &key, NULL, &why) ||
	    httpsig_parse(a, q->signature, &sig, &why) ||
	    httpsig_verify(a, &sig, &request, &key, clock_wall_ns() / NS_PER_SECOND, &why))
		return err_set(e, EKEYREJECTED, "the key is not proved: %s", why.msg);
	if (sig.bare || !strs_has(&sig.headers, STR("(request-target)")) ||
	    !str_eq(req_var(r, "id"), str_head(out->hash, INVITATION_ID_DIGITS)))
		return err_set(e, EKEYREJECTED, "the key is not proved for this invitation");
	out->key = (struct account_key){ .fingerprint = pubkey_md5(a, &key),
		                         .sha256 = pubkey_sha256(a, &key),
		                         .line = pubkey_line(a, &key) };
	return 0;
}

int cloud_invitation_use(struct req *r, struct err *e)
{
	struct invitation_answer q = { 0 };
	struct invitation_use use = { 0 };
	struct account made = { 0 };
	struct str body;

	if (failures_add(r, 0) >= FAILURES_MAX) {
		err_set(e, EAGAIN,
		        "too many wrong invitations came from this address; wait a minute");
		reply_header(r, "Retry-After", STR("60"));
		reply_error(r, 429, e);
		return -1;
	}
	if (req_body(r, BODY_MAX, &body, e) ||
	    json_decode(&r->arena, body, invitation_answer_fields, &q, e))
		return -1;
	budget_work();
	use.hash = invitation_hash(&r->arena, q.code);
	use.login = q.login;
	if (key_prove(r, &q, &use, e) == 0 &&
	    api_command(r, CMD_INVITATION_USE, invitation_use_fields, &use, account_fields, &made,
	                e) == 0)
		return reply(r, 201, account_fields, &made, e);
	if (e->code == EKEYREJECTED) {
		failures_add(r, 1);
		e->code = EPERM;
	}
	return -1;
}
