/* POST /triton/v1/tokens: what `triton token` asks. */
#include "admin/admin.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/rand.h"
#include "base/version.h"
#include "codec/crypto/pubkey.h"
#include "codec/crypto/x509.h"
#include "model/admin.h"
#include "model/node/token.h"

#include <errno.h>

#define TOKEN_SECONDS 3600
#define TOKEN_USES_MAX 10000

struct token_request { int64_t seconds, uses; struct str role, group; };
static const struct field token_request_fields[] = { FIELD(1, token_request, seconds, "seconds", 0), FIELD(2, token_request, uses, "uses", 0),
	FIELD(3, token_request, role, "role", 0), FIELD(4, token_request, group, "group", 0), FIELD_END };

int admin_token_add(struct req *r, struct err *e)
{
	struct api *api = api_of(r);
	struct arena *a = &r->arena;
	struct token_request q = { .seconds = TOKEN_SECONDS, .uses = 1 };
	struct token t = { .secret = rand_hex(a, TOKEN_SECRET_DIGITS) };
	struct join_token in = { .hash = hash_sha256_hex(a, t.secret) };
	struct token_answer out = { .peer = api->peer_endpoint };
	struct str der;

	if (!api->peer_endpoint.n)
		return err_set(e, EINVAL, "this node listens for no others: it was started with --peer ''");
	if (req_json(r, token_request_fields, &q, e) || x509_from_pem(a, api->ca_pem, &der, e))
		return -1;
	if (q.seconds < 1 || q.seconds > 30 * 86400)
		return err_set(e, EINVAL, "a token is good for 1 second to 30 days, not %lld seconds", (long long)q.seconds);
	if (q.uses < 1 || q.uses > TOKEN_USES_MAX)
		return err_set(e, EINVAL, "a token is good for 1 to %d machines, not %lld", TOKEN_USES_MAX, (long long)q.uses);
	if (q.group.n && records_need(r, RECORDS_0_9, "a group", e))
		return -1;
	in.role = out.role = q.group.n && !q.role.n ? STR("worker") : q.role;
	in.group = q.group;
	in.extra_uses = q.uses - 1;
	out.uses = q.uses;
	t.authority = x509_fingerprint(a, der);
	in.created.ns = agreed_now_ns();
	in.expires.ns = in.created.ns + q.seconds * 1000000000;
	if (api_command(r, CMD_TOKEN_CREATE, join_token_fields, &in, NULL, NULL, e))
		return -1;
	out.token = token_text(a, &t);
	out.expires = in.expires;
	return reply(r, 201, token_answer_fields, &out, e);
}
