/* The administrator's doors below /triton/v1/: accounts, keys, the state as text. The user
 * commands `triton account`, `key` and `state dump` speak to these. */
#include "admin/admin.h"

#include "admin/account/accounts.h"
#include "admin/account/keys.h"
#include "api/auth/access.h"
#include "api/handler.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/size.h"
#include "base/version.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "model/admin.h"
#include "model/account/grant.h"
#include "model/service/service.h"
#include "model/account/tenancy.h"
#include "sched/limits.h"
#include "store/view_records.h"

#include <errno.h>
#include <sys/param.h>

static int use_read(struct req *r, struct view_txn *t, struct str login, struct account_use *out, struct err *e)
{
	auto_records all = view_records(t, key_prefix(&r->arena, KEY_CONTAINER, login), container_brief_fields, e);
	struct container c;

	*out = (struct account_use){ 0 };
	while (RECORDS_NEXT(&all, &c))
		out->running += !c.booking.own && container_is_running(&c);
	return all.failed ? -1 : holdings_read(r, t, login, &out->held, e);
}

/* Nodes report it by the hour, so this is the mean since the last hour began, or the account. */
static int cpus_read(struct view_txn *t, const struct account *account, int64_t *percent, struct err *e)
{
	int64_t now_ns = agreed_now_ns(), from_ns = now_ns - now_ns % NS_PER_HOUR - NS_PER_HOUR;
	int64_t span_us = MAX(now_ns - MAX(from_ns, account->created.ns), NS_PER_SECOND) / 1000;
	struct usage_part sum = { 0 };
	auto_arena a = ARENA_INIT;

	for (int64_t at_ns = from_ns; at_ns <= now_ns; at_ns += NS_PER_HOUR) {
		struct usage_total hour = { 0 };

		if (view_get(t, &a, key_make(&a, "Y", usage_hour(&a, at_ns), account->login, account->id), usage_total_fields, &hour, e) < 0)
			return -1;
		for (size_t i = 0; i < hour.parts.n; i++)
			usage_part_add(&sum, &hour.parts.v[i]);
	}
	*percent = sum.cpu_us / (span_us / 100);
	return 0;
}

/* Each element has the members of the account and those of its use. */
int admin_accounts(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(64 << 20);
	struct accounts all = { 0 };

	if (api_view(r, &t, e) || view_list(&t, &r->arena, STR("a/"), account_fields, sizeof(*all.v), &all, e))
		return -1;
	for (size_t i = 0; i < all.n && buf_ok(&b); i++) {
		struct account_use use;
		size_t seam;

		if (use_read(r, &t, all.v[i].login, &use, e) || cpus_read(&t, &all.v[i], &use.cpu_percent, e))
			return -1;
		json_encode(json_array_next(&b), account_fields, &all.v[i]);
		seam = --b.n;                         /* "}{" becomes "," */
		json_encode(&b, account_use_fields, &use);
		b.p[seam] = ',';
	}
	view_end(&t);
	return reply_json(r, 200, json_array_end(&b), e);
}

static int keys_read(struct req *r, struct view_txn *t, struct str login, struct account_keys *keys, struct err *e)
{
	return view_list(t, &r->arena, key_prefix(&r->arena, "k", login, STR_NONE), account_key_fields, sizeof(*keys->v), keys, e);
}

/* Whoever writes a small number without a unit does not mean bytes. */
static int size_limit_read(struct str s, int64_t *out, struct err *e)
{
	if (size_parse(s, out, e))
		return -1;
	if (!*out)
		return err_set(e, EINVAL, "a limit must be above 0; 'none' removes it");
	if (*out < 1 << 20 && str_to_i64(s, &(int64_t){ 0 }))
		return err_set(e, EINVAL, "%lld has no unit; write it as 512m, 1.5g or 2GiB", (long long)*out);
	return 0;
}

/* Not 0: whoever writes that means "nothing", and the state means "no limit". */
static int limit_read(struct str s, const char *what, bool is_size, int64_t *out, struct err *e)
{
	if (str_is(s, "none"))
		*out = 0;
	else if (s.n && is_size)
		return size_limit_read(s, out, e) ? err_wrap(e, "%s", what) : 0;
	else if (s.n && (!str_to_i64(s, out) || *out < 1))
		return err_set(e, EINVAL, "%s: '%.*s' is neither a number above 0 nor 'none'", what, STR_ARG(str_head(s, 40)));
	return 0;
}

int admin_limits_read(const struct limits_request *q, struct limits *out, struct err *e)
{
	if ((q->storage.n || q->objects.n) && (limit_read(q->storage, "storage", true, &out->storage, e) || limit_read(q->objects, "objects", false, &out->objects, e)))
		return -1;
	return limit_read(q->containers, "containers", false, &out->containers, e) || limit_read(q->memory, "memory", true, &out->memory, e) ||
	       limit_read(q->disk, "disk", true, &out->disk, e) || limit_read(q->addresses, "addresses", false, &out->addresses, e) ? -1 : 0;
}

int admin_account_add(struct req *r, struct err *e)
{
	struct account_request q = { 0 };
	struct account_put in = { 0 };
	struct account out = { 0 };
	struct keys_added keys = { 0 };

	if (req_json(r, account_request_fields, &q, e) || account_login_check(q.login, e) ||
	    (q.group.n && records_need(r, RECORDS_0_9, "a group", e)) || (q.key.n && admin_keys_parse(r, q.login, q.key, &keys, e)))
		return -1;
	in.account = (struct account){ .login = q.login, .operator_ = q.operator_, .group = q.group };
	in.account.limits = LIMITS_UNSTATED; /* the leader fills those in */
	if (admin_limits_read(&q.limits, &in.account.limits, e) || admin_keys_invite(r, q.login, &keys, e) || admin_keys_lines(r, q.login, &keys, e) ||
	    api_command(r, CMD_ACCOUNT_PUT, account_put_fields, &in, account_fields, &out, e))
		return -1;
	if (q.key.n && admin_keys_add(r, &keys, e)) {
		struct err ignored;                   /* nothing half made: the account goes again */

		api_command(r, CMD_ACCOUNT_RM, by_name_fields, &(struct by_name){ q.login }, NULL, NULL, &ignored);
		return -1;
	}
	return admin_keys_reply(r, account_fields, &out, &keys, e);
}

int admin_own_or_operator(struct req *r, struct str *login, struct err *e)
{
	if (str_is(*login, "my") || str_eq(*login, who(r)->login))
		*login = who(r)->login;
	else if (!who(r)->operator_)
		return err_set(e, EPERM, "account %.*s is not an operator, so it sees only its own", STR_ARG(who(r)->login));
	return 0;
}

static int account_named(struct req *r, struct view_txn *t, struct str login, struct account *out, struct err *e)
{
	struct err bad;
	int found = account_login_check(login, &bad) ? 0
		    : view_get(t, &r->arena, key_make(&r->arena, "a", login, STR_NONE, STR_NONE), account_fields, out, e);

	if (found == 0)
		return err_set(e, ENOENT, "no account %.*s; `triton account list` shows all", STR_ARG(str_head(login, 64)));
	return found < 0 ? -1 : 0;
}

int admin_account_of(struct req *r, struct view_txn *t, struct account *out, struct err *e)
{
	return account_named(r, t, req_var(r, "login"), out, e);
}

/* Who else can use the account. An S3 key is shown with its user's name. */
static int others_read(struct view_txn *t, struct arena *a, struct account_detail *d, struct err *e)
{
	struct rbac_entries users;

	if (rbac_read(t, a, KEY_USER, d->account.login, &users, e) ||
	    view_list(t, a, key_prefix(a, KEY_ACCESSKEY, d->account.login), accesskey_public_fields, sizeof(*d->access_keys.v), &d->access_keys, e))
		return -1;
	for (const struct rbac_entry *user = users.v; user < users.v + users.n; user++) {
		strs_add(a, &d->users, user->name);
		for (size_t i = 0; i < d->access_keys.n; i++)
			if (str_eq(d->access_keys.v[i].user, user->id))
				d->access_keys.v[i].user = user->name;
	}
	return 0;
}

static int volume_names_read(struct view_txn *t, struct arena *a, struct account_detail *d, struct err *e)
{
	auto_records all = view_keys(t, key_prefix(a, KEY_VOLUME, d->account.login), e);

	while (view_keys_next(&all))
		strs_add(a, &d->volume_names, arena_str(a, all.name));
	d->volumes = (int64_t)d->volume_names.n;
	return all.failed ? -1 : 0;
}

int admin_account_show(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct account_detail d = { 0 };
	struct str login = req_var(r, "login");
	struct account_use use;

	if (admin_own_or_operator(r, &login, e) || api_view(r, &t, e) || account_named(r, &t, login, &d.account, e) || keys_read(r, &t, d.account.login, &d.keys, e) ||
	    use_read(r, &t, d.account.login, &use, e) || others_read(&t, a, &d, e) || volume_names_read(&t, a, &d, e))
		return -1;
	d.held = use.held;
	d.containers = d.held.containers;             /* as its limit counts them: without ended tasks */
	d.running = use.running;
	d.images = (int64_t)view_count(&t, key_prefix(a, "i", d.account.login, STR_NONE));
	d.services = (int64_t)view_count(&t, key_prefix(a, KEY_SERVICE, d.account.login));
	return reply(r, 200, account_detail_fields, &d, e);
}

int admin_own_limits(struct req *r, struct err *e)
{
	static const struct field fields[] = { FIELD_OBJ(0, account_detail, account.limits, "limits", 0, limits_fields),
		FIELD_OBJ(0, account_detail, held, "held", 0, limits_fields), FIELD_END };
	auto_view t = { 0 };
	struct account_detail d = { 0 };

	if (api_view(r, &t, e) || account_named(r, &t, who(r)->login, &d.account, e) || holdings_read(r, &t, d.account.login, &d.held, e))
		return -1;
	return reply(r, 200, fields, &d, e);
}

static int account_command(struct req *r, int cmd, struct err *e)
{
	auto_view t = { 0 };
	struct account account = { 0 };

	if (api_view(r, &t, e) || admin_account_of(r, &t, &account, e))
		return -1;
	view_end(&t);
	if (cmd != CMD_ACCOUNT_ENABLE && cmd != CMD_ACCOUNT_PROMOTE && admin_lockout_check(r, account.login, STR_NONE, e))
		return -1;
	if (api_command_steps(r, cmd, by_name_fields, &(struct by_name){ account.login }, e))
		return -1;
	return reply_empty(r, 204, e);
}

int admin_account_disable(struct req *r, struct err *e)
{
	return account_command(r, CMD_ACCOUNT_DISABLE, e);
}

int admin_account_enable(struct req *r, struct err *e)
{
	return account_command(r, CMD_ACCOUNT_ENABLE, e);
}

int admin_account_promote(struct req *r, struct err *e)
{
	return account_command(r, CMD_ACCOUNT_PROMOTE, e);
}

int admin_account_demote(struct req *r, struct err *e)
{
	return account_command(r, CMD_ACCOUNT_DEMOTE, e);
}

int admin_account_grant(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct account account = { 0 };
	struct grant_change in = { .grant = req_var(r, "grant"), .allow = str_is(r->head.method, "PUT") }, out = { 0 };

	if (api_view(r, &t, e) || admin_account_of(r, &t, &account, e))
		return -1;
	view_end(&t);
	in.login = account.login;
	if (api_command(r, CMD_ACCOUNT_GRANT, grant_change_fields, &in, grant_change_fields, &out, e))
		return -1;
	return reply(r, 200, grant_change_fields, &out, e);
}

int admin_account_limit(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct limits_request q = { 0 };
	struct account_limit in = { .limits = { -1, -1, -1, -1, -1, -1 } };
	struct account was = { 0 }, now = { 0 };

	if (req_json(r, limits_request_fields, &q, e) || admin_limits_read(&q, &in.limits, e) || api_view(r, &t, e) || admin_account_of(r, &t, &was, e))
		return -1;
	view_end(&t);
	in.login = was.login;
	if (api_command(r, CMD_ACCOUNT_LIMIT, account_limit_fields, &in, account_fields, &now, e))
		return -1;
	return reply(r, 200, account_fields, &now, e);
}

int admin_default_limits(struct req *r, struct err *e)
{
	struct limits_request q = { 0 };
	struct account_limit in = { .limits = LIMITS_UNSTATED };

	if (req_json(r, limits_request_fields, &q, e) || admin_limits_read(&q, &in.limits, e) || api_command(r, CMD_ACCOUNT_LIMIT, account_limit_fields, &in, NULL, NULL, e))
		return -1;
	return admin_datacenter_show(r, e);
}

int admin_keys(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(16 << 20);
	struct account account = { 0 };
	struct account_keys keys = { 0 };

	if (api_view(r, &t, e) || admin_account_of(r, &t, &account, e) || keys_read(r, &t, account.login, &keys, e))
		return -1;
	json_encode_list(&b, account_key_fields, sizeof(*keys.v), &keys);
	return reply_json(r, 200, &b, e);
}

int admin_key_add(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct account account = { 0 };
	struct key_request q = { 0 };
	struct keys_added keys = { 0 };

	if (req_json(r, key_request_fields, &q, e) || api_view(r, &t, e) || admin_account_of(r, &t, &account, e) ||
	    admin_keys_parse(r, account.login, q.key, &keys, e))
		return -1;
	view_end(&t);
	if (admin_keys_add(r, &keys, e))
		return -1;
	return admin_keys_reply(r, account_key_fields, &keys.keys.v[0], &keys, e);
}

int admin_key_rm(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct account account = { 0 };
	struct account_key in = { .fingerprint = req_var(r, "fingerprint") };

	if (api_view(r, &t, e) || admin_account_of(r, &t, &account, e))
		return -1;
	view_end(&t);
	in.account = account.login;
	if (str_starts(in.fingerprint, STR("MD5:")))
		in.fingerprint = str_drop(in.fingerprint, 4);
	if (admin_lockout_check(r, in.account, in.fingerprint, e) || api_command(r, CMD_KEY_RM, account_key_fields, &in, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}

/* --- state dump: every record through its field table -------------------------------------------------- */

static void clear_secrets(const struct field *f, char *record)
{
	for (; f->kind != F_END; f++) {
		void *member = record + f->off;
		struct field_list *list = f->kind == F_LIST || f->kind == F_MAP ? member : NULL;

		if (f->flags & FIELD_SECRET)
			memset(member, 0, list ? sizeof(*list) : f->size);
		if (f->kind == F_OBJ)
			clear_secrets(f->sub, member);
		for (size_t i = 0; list && i < list->n; i++)
			clear_secrets(f->sub, (char *)list->v + i * f->size);
	}
}

static void dump_record(struct buf *b, struct str key, struct str val)
{
	const struct key_kind *kind = key_kind_of(key);
	auto_arena a = ARENA_INIT;
	struct err bad = { 0 };

	buf_puts(b, "{\"key\":");
	json_quote(b, key);
	if (kind)
		buf_printf(b, ",\"kind\":\"%s\"", kind->name);
	buf_puts(b, ",\"value\":");
	if (kind && kind->fields) {
		void *record = arena_alloc(&a, kind->size);

		if (rec_decode(&a, val, kind->fields, record, &bad) == 0) {
			clear_secrets(kind->fields, record);
			json_encode(b, kind->fields, record);
		} else {
			json_quote(b, str_of(bad.msg));
		}
	} else {
		json_quote(b, val);
	}
	buf_puts(b, "}\n");
}

int admin_dump(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(1 << 30);

	if (api_view(r, &t, e))
		return -1;
	auto_records s = view_keys(&t, req_query(r, "prefix"), e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s))
		dump_record(&b, s.key, s.val);
	view_records_end(&s);
	view_end(&t);
	if (!buf_ok(&b))                              /* half of it would look like all */
		return err_set(e, E2BIG, "the state is longer than %zu bytes as text; ask for a part of it by a prefix", b.max);
	return reply_text(r, 200, "application/x-ndjson", buf_as_str(&b), e);
}
