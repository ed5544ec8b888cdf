/* What an account sets for itself (contact details, keys, default network), and its limits. */
#include "cloud/machine.h"

#include "cloud/rbac.h"
#include "codec/crypto/keyfile.h"
#include "codec/json_format.h"

#include <errno.h>

#define TEXT_MAX 256 /* bytes of a contact field or a key's name */

/* Operators see these on their terminals. */
static int text_check(const char *what, struct str text, struct err *e)
{
	if (text.n > TEXT_MAX)
		return err_set(e, EINVAL, "%s is longer than %d bytes", what, TEXT_MAX);
	for (size_t i = 0; i < text.n; i++)
		if ((unsigned char)text.p[i] < ' ' || text.p[i] == 0x7f)
			return err_set(e, EINVAL, "%s contains a control character", what);
	return 0;
}

/* Afterwards cloud_caller() is the changed account. */
static int update(struct req *r, const struct account_update *in, struct err *e)
{
	struct principal *caller = r->principal;
	struct account *now = arena_new(&r->arena, struct account);
	struct str key = key_make(&r->arena, KEY_ACCOUNT, caller->login);

	if (cloud_command(r, CMD_ACCOUNT_UPDATE, account_update_fields, in, e) ||
	    api_get(r, key, account_fields, now, e) < 0)
		return -1;
	caller->account = now;
	return 0;
}

int cloud_details_read(struct params *p, const char *names, struct pairs *out, struct err *e)
{
	struct str rest = str_of(names), word;

	while (str_next(&rest, ' ', &word)) {
		const char *name = arena_cstr(p->a, word);
		struct str text = param_text(p, name);

		if (text_check(name, text, e))
			return -1;
		if (param_json(p, name).n)
			pairs_add(p->a, out, word, text);
	}
	return 0;
}

int cloud_account_update(struct req *r, struct err *e)
{
	struct account_update in = { 0 };
	struct params p;

	if (params_read(r, &p, e) || cloud_details_read(&p, CONTACT_FIELDS, &in.contact, e))
		return -1;
	if (!param_matches(&p, "triton_cns_enabled", STR("true")))
		return err_set(e, ENOTSUP, "turning triton_cns_enabled off is not implemented");
	return params_check(&p, e) || update(r, &in, e) ? -1 : cloud_account(r, e);
}

int cloud_config_get(struct req *r, struct err *e)
{
	struct network n;

	if (cloud_network_find(r, cloud_caller(r)->default_network, &n, e) &&
	    (e->code != ENOENT || cloud_network_find(r, STR("bridge"), &n, e)))
		return -1;
	return cloud_reply(
		r, 200,
		json_format(&r->arena, "{'default_network':'%s'}", uuid_of_id(&r->arena, n.id).p),
		e);
}

int cloud_config_set(struct req *r, struct err *e)
{
	struct network n;
	struct params p;
	struct str ref;

	if (params_read(r, &p, e))
		return -1;
	ref = param_required(&p, "default_network");
	if (params_check(&p, e) || cloud_network_find(r, ref, &n, e))
		return cloud_bad_reference(e);
	if (update(r, &(struct account_update){ .default_network = n.id }, e))
		return -1;
	return cloud_config_get(r, e);
}

int cloud_key_add(struct req *r, struct err *e)
{
	struct account_key k = { .self_service = true };
	struct keyfile file;
	struct params p;

	if (params_read(r, &p, e))
		return -1;
	k.text = param_required(&p, "key");
	k.name = param_text(&p, "name");
	if (params_check(&p, e) || text_check("name", k.name, e) ||
	    keyfile_parse(p.a, k.text, &file, e))
		return -1;
	if (file.n != 1 || file.v[0].has_options || k.text.n > 8192)
		return err_set(e, EINVAL,
		               "key must be one public key, without authorized_keys options");
	k.fingerprint = pubkey_md5(p.a, &file.v[0].key);
	k.sha256 = pubkey_sha256(p.a, &file.v[0].key);
	k.line = pubkey_line(p.a, &file.v[0].key);
	if (cloud_key_owner(r, &k.user, e) ||
	    cloud_command(r, k.user.n ? CMD_USER_KEY_ADD : CMD_KEY_ADD, account_key_fields, &k, e))
		return -1;
	return cloud_key_reply(r, 201, k.fingerprint, e);
}

int cloud_key_delete(struct req *r, struct err *e)
{
	const struct account_key k = { .fingerprint = req_var(r, "key"), .self_service = true };

	if (text_check("the key's name", k.fingerprint, e) ||
	    cloud_command(r, CMD_KEY_RM, account_key_fields, &k, e))
		return -1;
	return reply_empty(r, 204, e);
}

static void limit_write(struct buf *b, const char *by, int64_t used, int64_t limit, int shift)
{
	if (limit)
		json_printf(json_array_next(b), "{'by':'%s','used':%lld,'value':%lld}", by,
		            (long long)(used >> shift), (long long)(limit >> shift));
}

int cloud_limits(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	const struct limits *max = &cloud_caller(r)->limits;
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	struct limits used;

	if (api_view(r, &t, e) || holdings_read(r, &t, who(r)->login, &used, e))
		return -1;
	view_end(&t);
	limit_write(b, "machines", used.containers, max->containers, 0);
	limit_write(b, "ram", used.memory, max->memory, 20);
	limit_write(b, "quota", used.disk, max->disk, 30);
	return cloud_reply_buf(r, 200, json_array_end(b), e);
}
