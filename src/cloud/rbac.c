/* /users, /roles and /policies. They share their handlers; `kinds` has the differences. */
#include "cloud/rbac.h"

#include "base/clock.h"
#include "codec/json_format.h"

#include <errno.h>

struct directory {
	struct req *r;
	struct rbac_entries users, roles, policies;
};

static int directory_read(struct req *r, struct directory *d, struct err *e)
{
	auto_view t = { 0 };

	d->r = r;
	if (api_view(r, &t, e) || rbac_read(&t, &r->arena, KEY_USER, who(r)->login, &d->users, e) ||
	    rbac_read(&t, &r->arena, KEY_ROLE, who(r)->login, &d->roles, e))
		return -1;
	return rbac_read(&t, &r->arena, KEY_POLICY, who(r)->login, &d->policies, e);
}

/* --- answers. Ids and names need no JSON escapes. --- */

static void list_encode(struct buf *b, const char *member, const struct strs *items)
{
	json_printf(b, ",'%s':[", member);
	for (size_t i = 0; i < items->n; i++)
		buf_printf(b, "%s%.*s", i ? "," : "", STR_ARG(items->v[i]));
	buf_char(b, ']');
}

static void references_encode(struct buf *b, const char *member, const struct rbac_entries *all,
                              const struct strs *ids, bool objects)
{
	auto_arena a = ARENA_INIT;
	struct strs items = { 0 };

	for (size_t i = 0; i < ids->n; i++) {
		const struct rbac_entry *x = rbac_pick(all, member, ids->v[i], NULL);

		if (x && objects)
			strs_add(&a, &items,
			         json_format(&a, "{'id':'%.*s','name':'%.*s'}", STR_ARG(x->id),
			                     STR_ARG(x->name)));
		else if (x)
			strs_add(&a, &items, scalar_quote(&a, x->name));
	}
	list_encode(b, member, &items);
}

static void user_encode(struct buf *b, const struct directory *d, const struct rbac_entry *user)
{
	char text[RFC3339_MAX];

	json_printf(b, ",'created':'%s'", clock_rfc3339(user->created.ns, text).p);
	json_printf(b, ",'updated':'%s'", clock_rfc3339(user->updated.ns, text).p);
	if (req_query_bool(d->r, "membership")) {
		references_encode(b, "roles", &d->roles, &user->roles, false);
		references_encode(b, "default_roles", &d->roles, &user->default_roles, false);
	}
}

/* Version 9 has objects for names. `triton rbac apply` needs default_members there too. */
static void role_encode(struct buf *b, const struct directory *d, const struct rbac_entry *role)
{
	auto_arena a = ARENA_INIT;
	struct strs members = { 0 }, defaults = { 0 };
	bool objects = cloud_version(d->r) >= 9;

	for (const struct rbac_entry *user = d->users.v; user < d->users.v + d->users.n; user++) {
		bool by_default = strs_has(&user->default_roles, role->id);
		struct str item;

		if (!strs_has(&user->roles, role->id))
			continue;
		item = scalar_quote(&a, user->name);
		if (by_default)
			strs_add(&a, &defaults, item);
		if (objects)
			item = json_format(&a,
			                   "{'type':'subuser','id':'%.*s','login':%.*s,"
			                   "'default':%s}",
			                   STR_ARG(user->id), STR_ARG(item),
			                   JSON_BOOL_ARG(by_default));
		strs_add(&a, &members, item);
	}
	list_encode(b, "members", &members);
	list_encode(b, "default_members", &defaults);
	references_encode(b, "policies", &d->policies, &role->policies, objects);
}

static void policy_encode(struct buf *b, const struct directory *d, const struct rbac_entry *policy)
{
	auto_arena a = ARENA_INIT;

	(void)d;
	json_printf(b, ",'rules':%s", json_strings(&a, policy->rules).p);
}

/* --- requests --- */

static int user_read(struct params *p, const struct directory *d, struct rbac_change *in,
                     struct err *e)
{
	(void)d;
	return cloud_details_read(p, CONTACT_FIELDS, &in->details, e);
}

struct entry_ref {
	struct str type, id, login, name;
	bool is_default;
};

static const struct field entry_ref_fields[] = {
	FIELD(0, entry_ref, type, "type", 0),          FIELD(0, entry_ref, id, "id", 0),
	FIELD(0, entry_ref, login, "login", 0),        FIELD(0, entry_ref, name, "name", 0),
	FIELD(0, entry_ref, is_default, "default", 0), FIELD_END,
};

/* A list of names or objects, as ids. Objects also say who is in `defaults`. */
static int references_read(struct params *p, const char *name, const char *kind,
                           const struct rbac_entries *all, struct rbac_list *out,
                           struct rbac_list *defaults, struct err *e)
{
	struct strs list = param_list(p, name);

	out->given = param_json(p, name).n;
	for (size_t i = 0; i < list.n; i++) {
		bool object = list.v[i].p[0] == '{';
		struct entry_ref ref = { .name = object ? STR_NONE : scalar_text(p->a, list.v[i]) };
		const struct rbac_entry *x;

		if (object && json_decode(p->a, list.v[i], entry_ref_fields, &ref, e))
			return err_wrap(e, "%s", name);
		if (ref.type.n && !str_is(ref.type, "subuser"))
			return err_set(
				e, EINVAL,
				"only the account's own users (type subuser) can be members");
		x = rbac_pick(all, kind, ref.id.n ? ref.id : ref.login.n ? ref.login : ref.name, e);
		if (!x)
			return cloud_bad_reference(e);
		if (!strs_has(&out->items, x->id))
			strs_add(p->a, &out->items, x->id);
		if (defaults && object)
			defaults->given = true;
		if (defaults && ref.is_default)
			strs_add(p->a, &defaults->items, x->id);
	}
	return 0;
}

static int role_read(struct params *p, const struct directory *d, struct rbac_change *in,
                     struct err *e)
{
	struct rbac_list *defaults = &in->default_members;

	if (references_read(p, "members", KEY_USER, &d->users, &in->members, defaults, e) ||
	    (!defaults->given &&
	     references_read(p, "default_members", KEY_USER, &d->users, defaults, NULL, e)))
		return -1;
	return references_read(p, "policies", KEY_POLICY, &d->policies, &in->policies, NULL, e);
}

static int policy_read(struct params *p, const struct directory *d, struct rbac_change *in,
                       struct err *e)
{
	struct strs rules = param_list(p, "rules");

	(void)d;
	in->rules = (struct rbac_list){ param_json(p, "rules").n, rules };
	if (!in->id.n && !in->rules.given)
		return err_set(e, ENODATA, "rules is required");
	for (size_t i = 0; i < rules.n; i++) {
		rules.v[i] = scalar_text(p->a, rules.v[i]);
		if (policy_rule_check(rules.v[i], e))
			return err_wrap(e, "rule %zu", i + 1);
	}
	return cloud_details_read(p, "description", &in->details, e);
}

static const struct kind {
	const char *collection, *key, *name_field;
	void (*encode)(struct buf *b, const struct directory *d, const struct rbac_entry *x);
	int (*read)(struct params *p, const struct directory *d, struct rbac_change *in,
	            struct err *e);
} kinds[] = {
	{ "users", KEY_USER, "login", user_encode, user_read },
	{ "roles", KEY_ROLE, "name", role_encode, role_read },
	{ "policies", KEY_POLICY, "name", policy_encode, policy_read },
};

static const struct kind *kind_of(struct req *r)
{
	const struct kind *kind = kinds;

	while (!str_is(cloud_collection(r), kind->collection))
		kind++;
	return kind;
}

/* The variable of the path is named after the kind. Without one `*out` stays. */
static int entry_of(struct req *r, const char *kind, struct rbac_entry *out, struct err *e)
{
	auto_view t = { 0 };
	struct str ref = req_var(r, kind);

	if (!ref.n)
		return 0;
	return api_view(r, &t, e) ? -1 : rbac_find(&t, &r->arena, kind, who(r)->login, ref, out, e);
}

static void entry_encode(struct buf *b, const struct directory *d, const struct rbac_entry *x)
{
	const struct kind *kind = kind_of(d->r);

	json_printf(b, "{'id':'%.*s','%s':'%.*s'", STR_ARG(x->id), kind->name_field,
	            STR_ARG(x->name));
	for (const struct pair *it = x->details.v; it < x->details.v + x->details.n; it++)
		json_printf(b, ",'%.*s':'%.*s'", STR_ARG(it->key), STR_ARG(it->val));
	kind->encode(b, d, x);
	buf_char(b, '}');
}

static int entry_reply(struct req *r, int status, const struct rbac_entry *x, struct err *e)
{
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	struct directory d;

	if (directory_read(r, &d, e))
		return -1;
	entry_encode(b, &d, x);
	return cloud_reply_buf(r, status, b, e);
}

static int list_reply(struct req *r, struct err *e)
{
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	struct directory d;
	const struct rbac_entries *lists[] = { &d.users, &d.roles, &d.policies };
	const struct rbac_entries *all = lists[kind_of(r) - kinds];

	if (directory_read(r, &d, e))
		return -1;
	for (size_t i = 0; i < all->n; i++)
		entry_encode(json_array_next(b), &d, &all->v[i]);
	return cloud_reply_buf(r, 200, json_array_end(b), e);
}

int cloud_rbac_get(struct req *r, struct err *e)
{
	struct rbac_entry x = { 0 };

	if (entry_of(r, kind_of(r)->key, &x, e))
		return -1;
	return x.id.n ? entry_reply(r, 200, &x, e) : list_reply(r, e);
}

int cloud_rbac_put(struct req *r, struct err *e)
{
	const struct kind *kind = kind_of(r);
	struct rbac_change in = { .kind = str_of(kind->key) };
	struct rbac_entry old = { 0 }, now = { 0 };
	struct directory d;
	struct params p;

	/* A user who may tag its images could replace the qemu of every account's VMs. */
	if (str_is(in.kind, KEY_USER) && str_is(who(r)->login, OPERATOR_ACCOUNT))
		return err_set(e, EPERM,
		               "the built-in account " OPERATOR_ACCOUNT " cannot have users; "
		               "create an account for them with `triton account add`");
	if (params_read(r, &p, e) || entry_of(r, kind->key, &old, e) || directory_read(r, &d, e))
		return -1;
	in.id = old.id;
	in.name = (in.id.n ? param_text : param_required)(&p, kind->name_field);
	if (kind->read(&p, &d, &in, e) || params_check(&p, e) ||
	    api_command(r, CMD_RBAC_PUT, rbac_change_fields, &in, rbac_entry_fields, &now, e))
		return -1;
	return entry_reply(r, in.id.n ? 200 : 201, &now, e);
}

int cloud_rbac_delete(struct req *r, struct err *e)
{
	struct rbac_change in = { .kind = str_of(kind_of(r)->key) };
	struct rbac_entry x = { 0 };

	if (entry_of(r, kind_of(r)->key, &x, e))
		return -1;
	in.id = x.id;
	return cloud_command(r, CMD_RBAC_REMOVE, rbac_change_fields, &in, e)
	               ?: reply_empty(r, 204, e);
}

int cloud_user_password(struct req *r, struct err *e)
{
	(void)r;
	return err_set(e, ENOTSUP, "users have no passwords here; add an SSH key to the user");
}

int cloud_key_owner(struct req *r, struct str *id, struct err *e)
{
	struct rbac_entry user = { 0 };
	int rc = entry_of(r, KEY_USER, &user, e);

	*id = user.id;
	return rc;
}

int cloud_user_key_delete(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct credential c = { .account = who(r)->login, .key = req_var(r, "key") };
	struct account_key k;

	if (cloud_key_owner(r, &c.user, e) || api_view(r, &t, e) ||
	    api_key_find(&t, &r->arena, &c, &k, e) < 0)
		return -1;
	view_end(&t);
	if (!str_eq(k.user, c.user))
		return err_set(e, ENOENT, "key %.*s does not exist", STR_ARG(str_head(c.key, 100)));
	return cloud_command(r, CMD_USER_KEY_REMOVE, account_key_fields, &k, e)
	               ?: reply_empty(r, 204, e);
}
