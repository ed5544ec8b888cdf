/* Adds the keys of a public key file to an account: all of them or none. */
#include "admin/account/keys.h"

#include "admin/client_code.h"
#include "admin/door/routes.h"
#include "api/handler.h"
#include "base/agreed_time.h"
#include "codec/crypto/keyfile.h"
#include "codec/crypto/x509.h"
#include "codec/json.h"
#include "model/account/user.h"
#include "model/door/door.h"
#include "store/account/tenancy.h"

#include <errno.h>

int admin_keys_parse(struct req *r, struct str login, struct str text, struct keys_added *out,
                     struct err *e)
{
	struct arena *a = &r->arena;
	struct keyfile file;

	if (keyfile_parse(a, text, &file, e))
		return err_wrap(e, "public key");
	out->keys = (struct account_keys){ arena_new_n(a, struct account_key, file.n), file.n };
	for (size_t i = 0; i < file.n; i++) {
		const struct keyfile_key *k = &file.v[i];
		struct str md5 = pubkey_md5(a, &k->key);

		out->keys.v[i] = (struct account_key){
			.account = login,
			.name = k->comment.n ? k->comment : md5,
			.fingerprint = md5,
			.sha256 = pubkey_sha256(a, &k->key),
			.line = pubkey_line(a, &k->key),
			.created.ns = agreed_now_ns(),
		};
		if (k->has_options)
			strs_add(a, &out->warnings,
			         arena_printf(a,
			                      "line %d: authorized_keys options are not honoured; "
			                      "the key has full access to the account",
			                      k->line));
	}
	return 0;
}

int admin_keys_add(struct req *r, struct keys_added *k, struct err *e)
{
	struct account_key *v = k->keys.v;
	struct err why = { 0 }, ignored;
	size_t added = 0;

	for (size_t i = 0; i < k->keys.n; i++) {
		struct str key =
			key_make(&r->arena, KEY_ACCOUNT_KEY, v[i].account, v[i].fingerprint);

		if (api_command(r, CMD_KEY_ADD, account_key_fields, &v[i], NULL, NULL, &why) == 0) {
			v[added++] = v[i];
		} else if (why.code == EEXIST && api_has(r, key)) {
			strs_add(&r->arena, &k->warnings, arena_str(&r->arena, str_of(why.msg)));
		} else {
			while (added)
				api_command(r, CMD_KEY_RM, account_key_fields, &v[--added], NULL,
				            NULL, &ignored);
			break;
		}
	}
	k->keys.n = added;
	return added ? 0 : err_set(e, why.code, "%s", why.msg);
}

int admin_keys_connection(struct req *r, struct keys_added *k, struct err *e)
{
	struct str ca;

	if (x509_from_pem(&r->arena, api_of(r)->client_cas, &ca, e))
		return -1;
	k->cloudapi = arena_printf(&r->arena, "https://%.*s", STR_ARG(api_of(r)->portal.address));
	k->ca_fingerprint = x509_fingerprint(&r->arena, ca);
	k->client = STR(CLIENT_PLATFORM);
	return 0;
}

/* The name by which the browser has reached this node is likelier to work than the node's own. */
int admin_keys_lines(struct req *r, struct str login, struct keys_added *k, struct err *e)
{
	struct strs managers = { 0 };

	if (!who(r)->session.n || !client_code)
		return 0;
	if (admin_keys_connection(r, k, e) || admin_managers_read(r, &managers, e))
		return -1;
	if (req_header(r, "Host").n)
		k->cloudapi =
			arena_printf(&r->arena, "https://%.*s", STR_ARG(req_header(r, "Host")));
	k->lines = client_code->lines(&r->arena, login, k, managers);
	return 0;
}

int admin_keys_invite(struct req *r, struct str login, struct keys_added *k, struct err *e)
{
	struct arena *a = &r->arena;
	struct door door = { 0 };
	struct tenancy tenancy;
	auto_view t = { 0 };

	if (api_view(r, &t, e) || tenancy_read(&t, a, &tenancy, e))
		return -1;
	if (!tenancy.on)
		return 0;
	if (view_get(&t, a, STR(KEY_DOOR), door_fields, &door, e) < 0 ||
	    admin_keys_connection(r, k, e))
		return -1;
	k->domain = arena_printf(a, "%.*s.%.*s", STR_ARG(login), STR_ARG(door.domain));
	if (!door.domain.n || str_find(login, '.') >= 0 || !door_name_is_valid(k->domain))
		k->domain = STR_NONE;
	return 0;
}

int admin_keys_reply(struct req *r, const struct field *f, const void *object,
                     const struct keys_added *k, struct err *e)
{
	auto_buf b = BUF_INIT(1 << 20);
	size_t seam;

	json_encode(&b, f, object);
	seam = --b.n; /* "}{" becomes "," */
	json_encode(&b, keys_added_fields, k);
	b.p[seam] = ',';
	return reply_json(r, 201, &b, e);
}
