#include "api/audit.h"

#include "model/account/account.h"

#define IDENTIFIER_MAX 256

/* Routes that are not what their method suggests: a change, or for GET and HEAD nothing to record.
 * The first match counts. */
static const struct {
	int methods;
	const char *glob, *event; /* NULL: only its refusals are recorded */
} special_routes[] = {
	{ POST, "/containers/*/wait", NULL },
	{ POST, "/containers/*/resize", NULL }, /* of a terminal */
	{ POST, "/exec/*/resize", NULL },
	{ POST, "/containers/*/exec", "exec" },
	{ GET | POST, "/exec/*/start*", "exec" },
	{ GET | POST, "/containers/*/attach*", "attach" },
	{ GET, "/{account}/machines/{id}/vnc", "attach" },
	{ POST, "/triton/v1/forward", "attach" },
	{ GET | PUT, "/containers/*/archive", "copy" },
	{ POST, "/triton/binds/sync", "copy" },
	{ GET, "/containers/*/export", "export" },
	{ GET, "/images/*get", "export" },
	{ POST, "/images/*/push", "export" },
	{ GET, "/triton/v1/state", "export" },
	{ POST, "/triton/v1/backup", "export" },
	{ GET, "/triton/v1/backup/images/*", "export" },
	{ POST, "/triton/v1/backup/trees", "export" },
	{ POST, AUDIT_SSH_ROUTE, "login" },
	{ POST, SSH_HAND_OVER_ROUTE, "login" },
};

/* The parameters that say which object is meant, or how. Others may hold secrets: build arguments,
 * URLs with passwords, signatures. */
static const char *const recorded_parameters[] = {
	"account", "action", "command", "container", "failover", "force", "fromImage", "keep",
	"keep-daily", "keep-hourly", "name", "names", "node", "path", "port", "replace", "repo",
	"role", "rollback", "signal", "snapshot", "t", "tag", "to", "user", "v",
	/* S3 */
	"acl", "cors", "delete", "legal-hold", "lifecycle", "object-lock", "partNumber", "policy",
	"publicAccessBlock", "retention", "tagging", "uploads", "versionId", "versioning"
};

/* Filled in while the request is served. */
static struct audit_line *entry_of(struct req *r)
{
	if (!r->audit)
		r->audit = arena_new(&r->arena, struct audit_line);
	return r->audit;
}

/* --- what changed --- */

/* The first string with such a name in the object, else in the object that is its first member. */
static struct str member(const struct field *table, const void *object, const char *const *names)
{
	if (!table || !object)
		return STR_NONE;
	for (const char *const *name = names; *name; name++)
		for (const struct field *f = table; f->kind != F_END; f++)
			if (f->kind == F_STR && f->json_n == strlen(*name) &&
			    str_eq_nocase(str_of(f->json), str_of(*name)) &&
			    !field_is_zero(f, object))
				return *(const struct str *)((const char *)object + f->off);
	return table->kind == F_OBJ ? member(table->sub, (const char *)object + table->off, names)
	                            : STR_NONE;
}

void audit_command(struct req *r, int cmd, const struct field *f, const void *in,
                   const struct field *of, const void *out)
{
	static const char *const ids[] = { "id", "accesskeyid", "fingerprint", "image_id", NULL };
	static const char *const names[] = { "name", "login", "ref", "volume", "domain", NULL };
	struct audit_line *entry;
	struct str id, name;

	if (!r->server || r->status) /* background work, or its line is written */
		return;
	entry = entry_of(r);
	if (entry->changes.n == AUDIT_CHANGES_MAX) {
		entry->more_changes++;
		return;
	}
	if (!entry->changes.v)
		entry->changes.v = arena_new_n(&r->arena, struct audit_change, AUDIT_CHANGES_MAX);
	id = member(of, out, ids);
	name = member(of, out, names);
	entry->changes.v[entry->changes.n++] = (struct audit_change){
		.command = str_of(command_name(cmd)),
		.id = arena_str(&r->arena,
		                str_head(id.n ? id : member(f, in, ids), IDENTIFIER_MAX)),
		.name = arena_str(&r->arena,
		                  str_head(name.n ? name : member(f, in, names), IDENTIFIER_MAX)),
	};
}

void audit_container(struct req *r, struct str id)
{
	entry_of(r)->container = arena_str(&r->arena, id);
}

/* --- the request --- */

static bool is_store(struct str api)
{
	return str_is(api, "manta") || str_is(api, "s3");
}

static const char *event_of(struct req *r, struct str api)
{
	struct str method = r->head.method;
	bool reads = str_is(method, "GET") || str_is(method, "HEAD") || str_is(method, "OPTIONS");

	if (r->status == 401 || r->status == 403)
		return "refusal";
	if (is_store(api))
		return r->status == 101 ? "exec" /* mlogin */ : reads ? NULL : "change";
	if (!r->endpoint || str_is(method, "HEAD"))
		return NULL;
	if (str_is(api, "portal") && str_is(method, "POST") &&
	    !strcmp(r->endpoint->path, "/session"))
		return "login";
	for (size_t i = 0; i < sizeof special_routes / sizeof *special_routes; i++)
		if (special_routes[i].methods & r->endpoint->method &&
		    str_glob(str_of(special_routes[i].glob), str_of(r->endpoint->path)))
			return special_routes[i].event;
	return reads ? NULL : "change";
}

/* As when somebody types docker pull USER:PASSWORD@REGISTRY/IMAGE. */
static bool has_userinfo(const struct pair *p)
{
	return str_find(p->val, '@') >= 0 && !str_is(p->key, "path") &&
	       str_find(p->val, '@') != str_find_str(p->val, STR("@sha256:"));
}

static void set_query(struct req *r, struct audit_line *entry)
{
	for (const struct pair *p = r->query.v; p && p < r->query.v + r->query.n; p++)
		for (size_t i = 0; i < sizeof recorded_parameters / sizeof *recorded_parameters;
		     i++)
			if (str_is(p->key, recorded_parameters[i]) && !has_userinfo(p) &&
			    (p->val.n || is_store(entry->api)) && !pairs_get(&entry->query, p->key))
				pairs_add(&r->arena, &entry->query, p->key, p->val);
}

static void set_ssh_client(struct audit_line *entry, struct str header)
{
	struct str *words[] = { &entry->account, &entry->key, &entry->address };

	entry->api = STR("ssh");
	for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
		str_cut(header, ' ', words[i], &header);
		if (str_is(*words[i], "-"))
			*words[i] = STR_NONE;
	}
}

static void set_caller(struct req *r, const struct principal *p, struct audit_line *entry)
{
	entry->origin = r->origin;
	entry->address = r->origin.n ? STR_NONE : str_of(r->conn->peer);
	if (p->local && r->conn->uid != 0) {
		entry->address = arena_printf(&r->arena, "unix:%u", r->conn->uid);
		return;
	}
	/* Not p->login, which is the account that an operator acts as. */
	entry->account = p->local     ? STR(OPERATOR_ACCOUNT)
	                 : p->actor.n ? p->actor
	                 : p->account ? p->account->login
	                              : STR_NONE;
	entry->user = p->user;
	entry->key = p->access_key.n ? p->access_key : p->key;
	if (p->session.n)
		entry->api = STR("portal");
	if (*r->conn->ssh_client)
		set_ssh_client(entry, str_of(r->conn->ssh_client));
	else if (p->local && req_header(r, AUDIT_SSH_HEADER).n)
		set_ssh_client(entry, req_header(r, AUDIT_SSH_HEADER));
}

/* The account that the request names. It need not exist. */
static struct str owner_of(struct req *r, const struct principal *p, struct str api)
{
	struct str first, rest;

	if (p->actor.n)
		return p->login;
	if (str_is(api, "manta") || str_is(api, "cloudapi")) {
		str_cut(str_drop(r->head.path, 1), '/', &first, &rest);
		return str_is(first, "my") ? STR_NONE : first;
	}
	if (r->endpoint && req_var(r, "login").n)
		return req_var(r, "login");
	return p->operator_ && r->endpoint && !is_store(api) ? req_query(r, "account") : STR_NONE;
}

static enum audit_log log_of(const struct audit_line *entry)
{
	if (entry->status >= 400 && !entry->changes.n && (entry->status < 500 || !entry->account.n))
		return AUDIT_REFUSALS;
	return is_store(entry->api) ? AUDIT_OBJECTS : AUDIT_CHANGES;
}

void audit_request(struct req *r, const char *api)
{
	static const struct principal nobody;
	const struct principal *p = who(r) ?: &nobody;
	const char *event = r->head.method.n ? event_of(r, str_of(api)) : NULL;
	struct audit_line *entry;

	if (!event)
		return;
	entry = entry_of(r);
	entry->event = str_of(event);
	entry->api = str_of(api);
	entry->method = r->head.method;
	entry->path = r->head.path;
	entry->status = r->status;
	entry->request_id = str_of(r->id);
	if (str_is(entry->api, "s3")) /* it may name the bucket */
		entry->host = req_header(r, "Host");
	set_query(r, entry);
	set_caller(r, p, entry);
	entry->owner = owner_of(r, p, str_of(api));
	if (!entry->owner.n || str_eq(entry->owner, entry->account) ||
	    account_login_check(entry->owner, NULL))
		entry->owner = STR_NONE;
	audit_write(&r->arena, log_of(entry), entry);
}
