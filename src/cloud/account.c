/* GET /:account and its keys. */
#include "cloud/cloud.h"

#include "cloud/rbac.h"
#include "codec/json.h"

#include <errno.h>

struct account_view {
	struct str id, login, email, company, first_name, last_name, address, postal_code, city, state, country, phone;
	struct field_time created, updated;
	bool       operator_, triton_cns_enabled;
};
const struct field account_view_fields[] = {
	FIELD(0, account_view, id,                 "id",                 0),
	FIELD(0, account_view, login,              "login",              0),
	FIELD(0, account_view, email,              "email",              0),
	FIELD(0, account_view, company,            "companyName",        FIELD_OMIT_EMPTY),
	FIELD(0, account_view, first_name,         "firstName",          FIELD_OMIT_EMPTY),
	FIELD(0, account_view, last_name,          "lastName",           FIELD_OMIT_EMPTY),
	FIELD(0, account_view, address,            "address",            FIELD_OMIT_EMPTY),
	FIELD(0, account_view, postal_code,        "postalCode",         FIELD_OMIT_EMPTY),
	FIELD(0, account_view, city,               "city",               FIELD_OMIT_EMPTY),
	FIELD(0, account_view, state,              "state",              FIELD_OMIT_EMPTY),
	FIELD(0, account_view, country,            "country",            FIELD_OMIT_EMPTY),
	FIELD(0, account_view, phone,              "phone",              FIELD_OMIT_EMPTY),
	FIELD(0, account_view, operator_,          "operator",           0),
	FIELD(0, account_view, triton_cns_enabled, "triton_cns_enabled", 0),
	FIELD(0, account_view, created,            "created",            0),
	FIELD(0, account_view, updated,            "updated",            0),
	FIELD_END
};

int cloud_account(struct req *r, struct err *e)
{
	const struct account *me = cloud_caller(r);
	struct account_view v = {
		.id = me->id, .login = me->login, .created = me->created, .updated = me->updated.ns ? me->updated : me->created, .operator_ = who(r)->operator_,
		.triton_cns_enabled = true,
	};

	for (const struct field *f = account_view_fields; f->kind != F_END; f++) {
		const struct str *value = pairs_get(&me->contact, str_of(f->json));

		if (value && f->kind == F_STR)
			memcpy((char *)&v + f->off, value, sizeof *value);
	}
	return cloud_reply_object(r, account_view_fields, &v, e);
}

struct key_view {
	struct str name, fingerprint, key;
	struct field_time created;
};
struct key_views { struct key_view *v; size_t n; };
const struct field key_view_fields[] = {
	FIELD(0, key_view, name,        "name",        0),
	FIELD(0, key_view, fingerprint, "fingerprint", 0),
	FIELD(0, key_view, key,         "key",         0),
	FIELD(0, key_view, created,     "created",     0),
	FIELD_END
};

static struct key_view view_of(struct arena *a, const struct account_key *k)
{
	return (struct key_view){ .name = k->name, .fingerprint = k->fingerprint, .created = k->created,
				  .key = k->text.n ? k->text : arena_printf(a, "%.*s %.*s", STR_ARG(k->line), STR_ARG(k->name)) };
}

static int my_keys(struct req *r, struct account_keys *keys, struct err *e)
{
	auto_view t = { 0 };
	struct account_keys all = { 0 };
	struct str user;

	if (cloud_key_owner(r, &user, e) || api_view(r, &t, e))
		return -1;
	if (!user.n)
		return cloud_keys(r, &t, who(r)->login, keys, e);
	if (view_list(&t, &r->arena, key_prefix(&r->arena, KEY_USER_KEY, who(r)->login, STR_NONE), account_key_fields, sizeof *all.v, &all, e))
		return -1;
	*keys = (struct account_keys){ all.v, 0 };
	for (size_t i = 0; i < all.n; i++)
		if (str_eq(all.v[i].user, user))
			keys->v[keys->n++] = all.v[i];
	return 0;
}

int cloud_key_list(struct req *r, struct err *e)
{
	auto_buf b = BUF_INIT(4 << 20);
	struct account_keys keys;
	struct key_views views;

	if (my_keys(r, &keys, e))
		return -1;
	views = (struct key_views){ arena_new_n(&r->arena, struct key_view, keys.n), keys.n };
	for (size_t i = 0; i < keys.n; i++)
		views.v[i] = view_of(&r->arena, &keys.v[i]);
	json_encode_list(&b, key_view_fields, sizeof(*views.v), &views);
	return buf_ok(&b) ? cloud_reply(r, 200, buf_as_str(&b), e) : err_set(e, EOVERFLOW, "the answer is too long");
}

int cloud_key_get(struct req *r, struct err *e)
{
	return cloud_key_reply(r, 200, req_var(r, "key"), e);
}

int cloud_key_reply(struct req *r, int status, struct str name, struct err *e)
{
	struct account_keys keys;
	const struct account_key *k;
	struct key_view view;

	if (my_keys(r, &keys, e))
		return -1;
	k = cloud_key_find(&keys, name);
	if (!k)
		return err_set(e, ENOENT, "key %.*s does not exist", STR_ARG(str_head(name, 100)));
	view = view_of(&r->arena, k);
	return cloud_reply_status(r, status, key_view_fields, &view, e);
}
