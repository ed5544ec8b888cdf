/* /triton/v1/invitations: what an operator does with invitations. cloud/invitation.c uses them. */
#include "admin/account/accounts.h"

#include "admin/account/keys.h"
#include "api/handler.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/rand.h"
#include "codec/json.h"
#include "model/account/invitation.h"
#include "model/account/tenancy.h"

#include <errno.h>

static int terms_read(const struct invitation_request *q, struct account_invitation *out,
                      struct err *e)
{
	int64_t life_ns = INVITATION_DAYS * NS_PER_DAY;

	out->uses = 1;
	out->group = q->group;
	out->limits = LIMITS_UNSTATED;
	if (q->uses.n && !str_to_i64(q->uses, &out->uses))
		return err_set(e, EINVAL, "uses: '%.*s' is not a number",
		               STR_ARG(str_head(q->uses, 40)));
	if (q->expires.n && (!clock_parse_span(q->expires, &life_ns) || life_ns <= 0 ||
	                     life_ns > INVITATION_DAYS_MAX * NS_PER_DAY))
		return err_set(
			e, EINVAL,
			"expires: '%.*s' is not a duration such as 12h or 2w, of at most %d days",
			STR_ARG(str_head(q->expires, 40)), INVITATION_DAYS_MAX);
	out->expires.ns = agreed_now_ns() + life_ns;
	return admin_limits_read(&q->limits, &out->limits, e);
}

int admin_invitation_add(struct req *r, struct err *e)
{
	struct keys_added how = { .code = rand_hex(&r->arena, INVITATION_CODE_DIGITS) };
	struct account_invitation in = { .hash = invitation_hash(&r->arena, how.code) },
				  out = { 0 };
	struct invitation_request q = { 0 };

	if (req_json(r, invitation_request_fields, &q, e) || terms_read(&q, &in, e) ||
	    admin_keys_connection(r, &how, e) || admin_keys_lines(r, STR_NONE, &how, e) ||
	    api_command(r, CMD_INVITATION_CREATE, account_invitation_fields, &in,
	                account_invitation_fields, &out, e))
		return -1;
	return admin_keys_reply(r, account_invitation_fields, &out, &how, e);
}

int admin_invitations(struct req *r, struct err *e)
{
	struct account_invitations all = { 0 };

	if (api_list(r, STR(KEY_INVITATION "/"), account_invitation_fields, sizeof *all.v, &all, e))
		return -1;
	return reply_array(r, account_invitation_fields, sizeof *all.v, &all, e);
}

int admin_invitation_revoke(struct req *r, struct err *e)
{
	if (api_command(r, CMD_INVITATION_REVOKE, by_id_fields, &(struct by_id){ req_var(r, "id") },
	                NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}
