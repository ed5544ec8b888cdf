/* The audit trail of a machine: what was done to it through CloudAPI, by whom. */
#include "cloud/machine.h"

#include "base/clock.h"
#include "codec/crypto/httpsig.h"

#define POSTDATE_NS (3 * NS_PER_SECOND)

struct audit_entry audit_entry_of(struct req *r, const char *action)
{
	struct audit_entry entry = {
		.action = str_of(action),
		.ip = cloud_client_address(r),
		.key_id = arena_printf(&r->arena, "/%.*s%s%.*s/keys/%.*s", STR_ARG(who(r)->login),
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

struct caller {
	struct str type, ip, key_id;
};

static const struct field caller_fields[] = {
	FIELD(0, caller, type, "type", 0),
	FIELD(0, caller, ip, "ip", FIELD_OMIT_EMPTY),
	FIELD(0, caller, key_id, "keyId", FIELD_OMIT_EMPTY),
	FIELD_END,
};

struct audit_view {
	struct str action, success;
	struct field_time time;
	struct caller caller;
};

static const struct field audit_view_fields[] = {
	FIELD(0, audit_view, action, "action", 0),
	FIELD(0, audit_view, success, "success", 0),
	FIELD(0, audit_view, time, "time", 0),
	FIELD_OBJ(0, audit_view, caller, "caller", 0, caller_fields),
	FIELD_END,
};

int cloud_audit(struct req *r, struct err *e)
{
	struct audit_view *v;
	struct machine m;
	size_t n = 0;

	if (machine_of(r, &m, e))
		return -1;
	v = arena_new_n(&r->arena, struct audit_view, m.i.audit.n + 1);
	for (size_t i = m.i.audit.n; i-- > 0;) {
		const struct audit_entry *entry = &m.i.audit.v[i];

		v[n++] = (struct audit_view){
			.action = entry->action,
			.success = str_of(entry->failed ? "no" : "yes"),
			.time = entry->time,
			.caller = { STR("signature"), entry->ip, entry->key_id },
		};
	}
	if (!m.i.provisioned)
		v[n++] = (struct audit_view){
			.action = STR("provision"),
			.success = STR("yes"),
			.time = m.c.created,
			.caller.type = STR("docker"),
		};
	return cloud_reply_list(r, audit_view_fields, v, n, sizeof *v, e);
}
