/* The audit trail of a machine: what was done to it through CloudAPI, by whom. */
#include "cloud/machine.h"

#include "api/auth/access.h"
#include "base/clock.h"
#include "codec/crypto/httpsig.h"
#include "codec/json_format.h"

#define POSTDATE_NS (3 * NS_PER_SECOND)

struct audit_entry audit_entry_of(struct req *r, const char *action)
{
	struct audit_entry entry = {
		.action = str_of(action),
		.ip = cloud_client_address(r),
		.key_id = arena_printf(&r->arena, "/%.*s%s%.*s/keys/%.*s",
		                       STR_ARG(credential_of(who(r)).account),
		                       who(r)->user.n ? "/users/" : "", STR_ARG(who(r)->user),
		                       STR_ARG(who(r)->key)),
		.time.ns = clock_wall_ns(),
	};
	int64_t client_ns;

	/* For these, node-triton waits for an entry that is later than our answer, by its clock. */
	if (str_is(entry.action, "reboot") || str_is(entry.action, "delete_snapshot") ||
	    str_ends(entry.action, STR("_metadata"))) {
		if (clock_parse_http_date(req_header(r, "Date"), &client_ns) &&
		    client_ns > entry.time.ns &&
		    (client_ns - entry.time.ns) / NS_PER_SECOND <= HTTPSIG_SKEW_S)
			entry.time.ns = client_ns;
		entry.time.ns += POSTDATE_NS;
	}
	return entry;
}

int machine_audit(struct req *r, const struct machine *m, const char *action, int rc)
{
	struct instance_change in = { .id = m->c.id, .audit = audit_entry_of(r, action) };
	struct err ignored; /* the action's own outcome is what the client needs */

	in.audit.failed = rc != 0;
	cloud_command(r, CMD_INSTANCE_AUDIT, instance_change_fields, &in, &ignored);
	return rc;
}

static void entry_write(struct buf *b, const struct audit_entry *entry, const char *caller)
{
	char time[RFC3339_MAX];

	json_printf(json_array_next(b),
	            "{'action':'%.*s','success':'%s','time':'%s','caller':{'type':'%s'",
	            STR_ARG(entry->action), entry->failed ? "no" : "yes",
	            clock_rfc3339(entry->time.ns, time).p, caller);
	json_optional(b, "ip", entry->ip);
	json_optional(b, "keyId", entry->key_id);
	buf_puts(b, "}}");
}

int cloud_audit(struct req *r, struct err *e)
{
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	struct machine m;

	if (machine_of(r, &m, e))
		return -1;
	for (size_t i = m.i.audit.n; i-- > 0;)
		entry_write(b, &m.i.audit.v[i], "signature");
	if (!m.i.provisioned)
		entry_write(
			b, &(struct audit_entry){ .action = STR("provision"), .time = m.c.created },
			"docker");
	return cloud_reply_buf(r, 200, json_array_end(b), e);
}
