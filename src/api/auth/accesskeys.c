#include "api/auth/credentials.h"

#include "api/auth/access.h"
#include "base/agreed_time.h"
#include "base/find.h"
#include "base/rand.h"

#include <errno.h>

#define ID_DIGITS     16
#define SECRET_DIGITS 40

static int owner_find(struct req *r, struct view_txn *t, struct str user, struct rbac_entry *out,
                      struct err *e)
{
	*out = (struct rbac_entry){ .id = who(r)->user_id, .name = who(r)->user };
	return user.n ? rbac_find(t, &r->arena, KEY_USER, who(r)->login, user, out, e) : 0;
}

int api_accesskeys(struct req *r, struct str user, struct accesskeys *out, struct err *e)
{
	struct str prefix = key_prefix(&r->arena, KEY_ACCESSKEY, who(r)->login);
	struct rbac_entry owner, named;
	struct accesskeys all = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || owner_find(r, &t, user, &owner, e) ||
	    view_list(&t, &r->arena, prefix, accesskey_public_fields, sizeof(*all.v), &all, e))
		return -1;
	*out = (struct accesskeys){ all.v, 0 };
	for (size_t i = 0; i < all.n; i++) {
		if (owner.id.n && !str_eq(all.v[i].user, owner.id))
			continue;
		if (owner_find(r, &t, all.v[i].user, &named, e) == 0)
			all.v[i].user = named.name;
		out->v[out->n++] = all.v[i];
	}
	return 0;
}

const struct accesskey *api_accesskey(struct req *r, struct str user, struct str id, struct err *e)
{
	struct accesskeys all;

	if (api_accesskeys(r, user, &all, e))
		return NULL;
	return FIND_BY(&all, id, id)
	               ?: err_set_null(e, ENOENT, "no such access key: %.*s", STR_ARG(id));
}

int api_accesskey_add(struct req *r, struct accesskey *k, struct err *e)
{
	struct str digits = rand_hex(&r->arena, ID_DIGITS);
	struct accesskey stored;
	struct rbac_entry owner;
	auto_view t = { 0 };

	if (api_view(r, &t, e) || owner_find(r, &t, k->user, &owner, e))
		return -1;
	view_end(&t);
	k->id = arena_printf(&r->arena, "%.*s_%.*s", STR_ARG(who(r)->login), STR_ARG(digits));
	k->secret = rand_hex(&r->arena, SECRET_DIGITS);
	k->created.ns = agreed_now_ns();
	k->user = owner.id;
	stored = *k;
	if (credential_seal(r, &stored.secret, &stored.sealed, e) ||
	    api_command(r, CMD_ACCESSKEY_ADD, accesskey_fields, &stored, NULL, NULL, e))
		return -1;
	k->user = owner.name;
	return 0;
}

int api_accesskey_remove(struct req *r, struct str user, struct str id, struct err *e)
{
	const struct accesskey *k = api_accesskey(r, user, id, e);

	return k ? api_command(r, CMD_ACCESSKEY_REMOVE, accesskey_fields, k, NULL, NULL, e) : -1;
}
