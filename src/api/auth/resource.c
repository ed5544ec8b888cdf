#include "api/auth/resource.h"

#include "api/auth/revocation.h"
#include "api/network/firewall.h"
#include "api/project/projects.h"
#include "api/service/services.h"
#include "codec/crypto/sha256.h"
#include "codec/uuid.h"
#include "store/gate/project.h"
#include "store/view_records.h"

#include <errno.h>

#define REF_MAX 255

struct lookup {
	struct req *r;
	struct view_txn *t;
	struct str collection, ref, digits; /* digits: of `ref` if that is a UUID */
	const char *key;
	struct str public_id, name;
	struct resource *out;
};

/* The id that follows `kind`/ACCOUNT/ and begins with the UUID's digits; else `*id` stays. */
static int id_complete(struct lookup *l, const char *kind, struct str *id, struct err *e)
{
	struct arena *a = &l->r->arena;
	struct str prefix = key_make(a, kind, who(l->r)->login, l->digits);
	struct pair first;
	int found = l->digits.n ? view_first(l->t, prefix, prefix, &first, e) : 0;

	if (found > 0)
		*id = arena_str(a, str_drop(first.key, (size_t)str_rfind(first.key, '/') + 1));
	return found < 0 ? -1 : 0;
}

static int find_machine(struct lookup *l, struct err *e)
{
	struct principal *p = l->r->principal;
	struct container c = { 0 };
	struct str ref = l->ref;

	if (str_rfind(ref, '/') > 0) /* a link: that is two containers */
		return err_set(e, EPERM, "users must give a container's own name, not a link's");
	if (id_complete(l, KEY_TOMBSTONE, &c.id, e) || id_complete(l, KEY_CONTAINER, &ref, e))
		return -1;
	if (c.id.n) /* its tags are gone, and whoever deleted it waits to see the tombstone */
		l->out->policy.role_tags = api_active_role_ids(l->r);
	else if (container_find(l->r, l->t, ref, &c, e))
		return -1;
	if (p->user.n && !str_eq(l->ref, c.id))
		pairs_set(&l->r->arena, &p->pinned, l->ref, c.id);
	l->out->id = c.id;
	l->out->policy.tags = c.config.labels;
	l->out->policy.ip = container_resolver(&c) ? container_resolver(&c)->ip : STR_NONE;
	l->public_id = uuid_of_id(&l->r->arena, c.id);
	l->name = container_name_for_rules(&l->r->arena, &c, p->user_id);
	return 0;
}

static int find_image(struct lookup *l, struct err *e)
{
	struct arena *a = &l->r->arena;
	struct str ref = l->digits.n ? arena_printf(a, "sha256:%.*s", STR_ARG(l->digits)) : l->ref;
	struct image image = { 0 };

	if (image_find(l->r, l->t, ref, &image, e))
		return -1;
	l->out->id = image.id;
	l->public_id = uuid_of_id(a, digest_hex(image.id));
	return 0;
}

static int find_network(struct lookup *l, struct err *e)
{
	struct arena *a = &l->r->arena;
	struct str ref = l->ref;
	struct networks all = { 0 };
	const struct network *n;

	if (id_complete(l, KEY_NETWORK, &ref, e) ||
	    view_list(
		    l->t, a,
		    key_make(a, KEY_NETWORK, who(l->r)->login, str_is_hex(ref, 64) ? ref : STR("")),
		    network_fields, sizeof *n, &all, e) ||
	    !(n = network_pick(&all, ref, e)))
		return -1;
	l->out->id = n->id;
	l->public_id = uuid_of_id(a, n->id);
	l->name = n->name;
	return 0;
}

static int find_volume(struct lookup *l, struct err *e)
{
	struct volume v = { 0 };

	if (api_volume_find(l->r, l->ref, &v, e))
		return -1;
	l->out->id = l->public_id = v.name;
	return 0;
}

static int find_fwrule(struct lookup *l, struct err *e)
{
	struct fwrule rule;

	if (api_fwrule_find(l->r, l->ref, &rule, e))
		return -1;
	l->out->id = l->public_id = rule.id;
	return 0;
}

static int find_service(struct lookup *l, struct err *e)
{
	struct service s;

	if (service_find(l->r, l->t, l->ref, &s, e))
		return -1;
	l->out->id = l->public_id = s.id;
	l->out->policy.tags = s.spec.labels;
	l->name = s.spec.name;
	return 0;
}

static int find_secret(struct lookup *l, struct err *e)
{
	bool is_config = str_is(l->collection, "configs");
	struct secret s;

	if (secret_find(l->t, &l->r->arena, who(l->r)->login, is_config, l->ref, &s, e))
		return -1;
	l->out->id = l->public_id = s.id;
	l->out->policy.tags = s.labels;
	l->name = s.name;
	return 0;
}

static int find_entry(struct lookup *l, struct err *e)
{
	struct rbac_entry entry;

	if (rbac_find(l->t, &l->r->arena, l->key, who(l->r)->login, l->ref, &entry, e))
		return -1;
	l->out->id = l->public_id = entry.id;
	l->name = entry.name;
	return 0;
}

/* Objects that are not tagged when a user creates them inherit their collection's tags. */
static const struct kind {
	const char *collection;
	int (*find)(struct lookup *l, struct err *e);
	bool inherits;
	const char *key;
} kinds[] = {
	{ "machines", find_machine, false, NULL },     { "images", find_image, true, NULL },
	{ "networks", find_network, false, NULL },     { "volumes", find_volume, false, NULL },
	{ "services", find_service, false, NULL },     { "fwrules", find_fwrule, false, NULL },
	{ "secrets", find_secret, false, NULL },       { "configs", find_secret, false, NULL },
	{ "users", find_entry, false, KEY_USER },      { "roles", find_entry, false, KEY_ROLE },
	{ "policies", find_entry, false, KEY_POLICY }, { NULL, NULL, true, NULL },
};

static struct str path_of(struct req *r, struct str collection, struct str name)
{
	struct str parts[] = { STR(""), who(r)->login, collection, str_head(name, REF_MAX) };

	return strs_join(&r->arena,
	                 &(struct strs){ parts, name.n         ? 4
	                                        : collection.n ? 3
	                                                       : 2 },
	                 '/');
}

static int tags_add(struct lookup *l, struct str id, struct err *e)
{
	struct arena *a = &l->r->arena;
	struct role_tags tags = { 0 };

	if (view_get(l->t, a, role_tags_key(a, who(l->r)->login, l->collection, id),
	             role_tags_fields, &tags, e) < 0)
		return -1;
	l->out->own_tags = tags.roles;
	if (!id.n)
		l->out->collection_tags = tags.roles;
	for (size_t i = 0; i < tags.roles.n; i++)
		strs_add(a, &l->out->policy.role_tags, tags.roles.v[i]);
	return 0;
}

int resource_find(struct req *r, struct view_txn *t, struct str collection, struct str ref,
                  struct resource *out, struct err *e)
{
	struct lookup l = { .r = r, .t = t, .collection = collection, .ref = ref, .out = out };
	const struct kind *kind = kinds;

	while (kind->collection && !str_is(collection, kind->collection))
		kind++;
	*out = (struct resource){ .policy.path = path_of(r, collection, ref) };
	if ((!ref.n || kind->inherits) && tags_add(&l, STR(""), e))
		return -1;
	if (!ref.n || !kind->find)
		return 0;
	l.key = kind->key;
	l.digits = uuid_digits(&r->arena, ref);
	if (kind->find(&l, e))
		return -1;
	out->policy.path = path_of(r, collection, l.public_id);
	out->policy.alias = l.name.n ? path_of(r, collection, l.name) : STR_NONE;
	if (out->policy.tags.n)
		out->project = labels_project(&out->policy.tags);
	return tags_add(&l, out->id, e);
}

static int project_check(struct req *r, struct view_txn *t, const char *action,
                         struct str collection, const struct resource *o, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct judge j = api_judge(r, t, &a);
	struct policy_request q = j.request;

	q.action = str_of(action);
	q.resource = o->policy;
	return str_is(collection, "volumes") ? judge_volume_owners(&j, &q, o->id, e)
	                                     : judge_project_within(&j, &q, o->project, e);
}

static int authorize(struct req *r, const char *action, struct str collection, struct str ref,
                     struct resource *o, struct err *e)
{
	static const struct policy_resource any;
	auto_view t = { 0 };
	struct err missing;

	if (!who(r)->user.n)
		return 0;
	if (!action || str_is(str_of(action), ANY_USER))
		return api_authorize(r, action, &any, e);
	if (action[0] == EACH("")[0])
		return api_authorize(r, action + 1, &any, e);
	if (api_view(r, &t, e))
		return -1;
	if (resource_find(r, &t, collection, ref, o, &missing) == 0)
		return api_authorize(r, action, &o->policy, e)
		               ?: project_check(r, &t, action, collection, o, e);
	if (missing.code == ENOENT && api_authorize(r, action, &o->policy, NULL) == 0)
		return 0;
	/* Clients rely on "not found". The handler must not look again: it might find one now. */
	return api_authorize(r, action, &any, e) ? -1 : err_set(e, missing.code, "%s", missing.msg);
}

int resource_authorize(struct req *r, const char *action, struct str collection, struct str ref,
                       struct err *e)
{
	return route_authorize(r, action, collection, &(struct pair){ .val = ref }, e);
}

bool resource_allows(struct req *r, const char *action, const char *collection, struct str ref)
{
	struct resource o;
	struct err ignored;

	return authorize(r, action, str_of(collection), ref, &o, &ignored) == 0;
}

int route_authorize(struct req *r, const char *action, struct str collection, struct pair *variable,
                    struct err *e)
{
	struct resource o = { 0 };

	if (authorize(r, action, collection, variable ? variable->val : STR_NONE, &o, e))
		return -1;
	if (who(r)->user.n)
		revocation_watch_resource(r, collection, &o);
	/* Once one of these is removed, its name may match the beginning of another's id. */
	if (variable && o.id.n &&
	    (str_is(collection, "networks") || str_is(collection, "services") ||
	     str_is(collection, "secrets") || str_is(collection, "configs")))
		variable->val = o.id;
	return 0;
}

int mode_authorize(struct req *r, struct str mode, struct err *e)
{
	const struct str prefix = STR("container:");

	if (!str_starts(mode, prefix))
		return 0;
	return resource_authorize(r, "execmachine", STR("machines"), str_drop(mode, prefix.n), e);
}
