#include "store/gate/judge.h"

#include "codec/uuid.h"
#include "model/account/author.h"
#include "model/account/rbac.h"
#include "model/keys.h"
#include "model/project/project.h"
#include "model/service/placeholder.h"
#include "model/service/secret.h"
#include "model/service/service.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"
#include "store/gate/builds.h"
#include "store/gate/project.h"
#include "store/service/secret.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 100))

static int get(struct object_tree state, const char *kind, struct str account, struct str id,
               const struct field *f, void *out, struct err *e)
{
	return state.get(state.txn, state.a, key_make(state.a, kind, account, id), f, out, e);
}

int role_read(struct object_tree state, struct str account, struct str id,
              struct policy_roles *roles, struct err *e)
{
	struct rbac_entry role = { 0 };
	struct strs rules = { 0 };
	int found = get(state, KEY_ROLE, account, id, rbac_entry_fields, &role, e);

	if (found <= 0)
		return found;
	for (size_t i = 0; i < role.policies.n; i++) {
		struct rbac_entry policy = { 0 };

		if (get(state, KEY_POLICY, account, role.policies.v[i], rbac_entry_fields, &policy,
		        e) < 0)
			return -1;
		for (size_t k = 0; k < policy.rules.n; k++)
			strs_add(state.a, &rules, policy.rules.v[k]);
	}
	ARENA_APPEND(state.a, roles, (struct policy_role){ role.id, role.name, rules });
	return 0;
}

int judge_roles_read(struct judge *j, const struct strs *active, struct err *e)
{
	struct str key = key_make(j->state.a, KEY_USER, j->account, j->user_id);
	struct rbac_entry user = { 0 };
	int found = j->state.get(j->state.txn, j->state.a, key, rbac_entry_fields, &user, e);

	if (found <= 0)
		return found ? -1 : err_set(e, EPERM, "the user has been removed");
	j->request.user = user.name;
	for (size_t i = 0; i < user.roles.n; i++)
		if ((!active || strs_has(active, user.roles.v[i])) &&
		    role_read(j->state, j->account, user.roles.v[i], &j->roles, e))
			return -1;
	return 0;
}

/* --- the account's objects, as rules see them --- */

static struct str path_of(const struct judge *j, const char *collection, struct str name)
{
	return arena_printf(j->state.a, "/%.*s/%s%s%.*s", STR_ARG(j->account), collection,
	                    name.n ? "/" : "", STR_ARG(name));
}

/* An empty `id` means the collection. */
static int tags_read(const struct judge *j, const char *collection, struct str id,
                     struct policy_resource *o, struct err *e)
{
	struct str key = role_tags_key(j->state.a, j->account, str_of(collection), id);
	struct role_tags tags = { 0 };

	if (j->state.get(j->state.txn, j->state.a, key, role_tags_fields, &tags, e) < 0)
		return -1;
	o->role_tags = tags.roles;
	return 0;
}

static struct policy_request request_of(const struct judge *j, const char *action,
                                        struct policy_resource o)
{
	struct policy_request q = j->request;

	q.action = str_of(action);
	q.resource = o;
	return q;
}

static int need(const struct judge *j, const char *action, struct policy_resource o, struct err *e)
{
	struct policy_request q = request_of(j, action, o);

	return policy_authorize(&j->roles, &q, e)
	               ?: judge_project_within(j, &q, labels_project(&o.tags), e);
}

static int need_named(const struct judge *j, const char *action, const char *collection,
                      struct str name, struct err *e)
{
	struct policy_resource o = { .path = path_of(j, collection, name) };

	return tags_read(j, collection, name, &o, e) ?: need(j, action, o, e);
}

int judge_collection(const struct judge *j, const char *action, const char *collection,
                     struct err *e)
{
	return need_named(j, action, collection, STR(""), e);
}

/* What cannot be tagged counts as having the tag of every role. */
static struct policy_resource untaggable(const struct judge *j, const char *collection,
                                         struct str name)
{
	return (struct policy_resource){ .path = path_of(j, collection, name),
		                         .role_tags = policy_role_ids(j->state.a, &j->roles) };
}

/* --- other containers and services --- */

/* In the API's order: by id, by name, or by the beginning of an id. The API has refused a
 * reference that is ambiguous, and whichever container is found here is the one that is judged. */
static int container_read(const struct judge *j, struct str ref, struct container *out,
                          struct err *e)
{
	struct arena *a = j->state.a;
	struct str name = str_drop(ref, str_starts(ref, STR("/"))), id = name;
	struct str by_name = key_make(a, KEY_CONTAINER_NAME, j->account, name);
	struct str by_id = key_make(a, KEY_CONTAINER, j->account, name);
	struct pair first;
	int found;

	if (str_find(name, '/') >= 0)
		return err_set(e, EPERM, "users must give a container's own name, not a link's");
	found = get(j->state, KEY_CONTAINER, j->account, id, container_fields, out, e);
	if (found)
		return found < 0 ? -1 : 0;
	if (j->state.first(j->state.txn, by_name, by_name, &first, e) > 0 &&
	    str_eq(first.key, by_name))
		id = first.val;
	else if (j->state.first(j->state.txn, by_id, by_id, &first, e) > 0)
		id = str_drop(first.key, by_id.n - name.n);
	found = get(j->state, KEY_CONTAINER, j->account, id, container_fields, out, e);
	if (!found)
		return err_set(e, EINVAL, "No such container: %.*s", SHOWN(ref));
	return found < 0 ? -1 : 0;
}

struct str container_name_for_rules(struct arena *a, const struct container *ct, struct str user_id)
{
	const struct str mark = STR(".run.");
	char *name;

	if (!user_id.n || !ct->author.n || str_eq(ct->author, user_id))
		return ct->name;
	name = arena_cstr(a, ct->name);
	for (char *at = name; (at = strstr(at, mark.p)); at += mark.n - 1)
		*at = '-';
	return str_of(name);
}

static int container_resource(const struct judge *j, const struct container *ct,
                              struct policy_resource *out, struct err *e)
{
	*out = (struct policy_resource){
		.path = path_of(j, "machines", uuid_of_id(j->state.a, ct->id)),
		.alias = path_of(j, "machines",
		                 container_name_for_rules(j->state.a, ct, j->user_id)),
		.tags = ct->config.labels,
		.ip = container_resolver(ct) ? container_resolver(ct)->ip : STR_NONE,
	};
	return tags_read(j, "machines", ct->id, out, e);
}

static int need_container(const struct judge *j, const char *action, struct str ref, struct err *e)
{
	struct container ct = { 0 };
	struct policy_resource o;

	if (container_read(j, ref, &ct, e) || container_resource(j, &ct, &o, e))
		return -1;
	return need(j, action, o, e);
}

static int service_resource(const struct judge *j, const struct service *s,
                            struct policy_resource *out, struct err *e)
{
	*out = (struct policy_resource){ .path = path_of(j, "services", s->id),
		                         .alias = path_of(j, "services", s->spec.name),
		                         .tags = s->spec.labels };
	return tags_read(j, "services", s->id, out, e);
}

int judge_service(const struct judge *j, const char *action, const struct service *s, struct err *e)
{
	struct policy_resource o;

	return service_resource(j, s, &o, e) ?: need(j, action, o, e);
}

/* --- volumes --- */

static int need_tree(const struct judge *j, struct err *e)
{
	return need(j, "bindfiles", untaggable(j, "binds", STR("")), e);
}

static bool is_host_path(const struct volume *v)
{
	struct str type = pairs_value(&v->options, "type");

	return type.n && !str_is(type, "tmpfs");
}

static int refuse_host_path(const struct judge *j, struct str what, struct err *e)
{
	return err_set(e, EPERM, "%.*s is a host path, which no user may mount; use a key of %.*s",
	               SHOWN(what), STR_ARG(j->account));
}

static int need_volume(const struct judge *j, struct str name, bool anonymous, bool is_removal,
                       struct err *e)
{
	struct volume v = { 0 };
	int found = get(j->state, KEY_VOLUME, j->account, name, volume_fields, &v, e);

	if (found < 0 || (!is_removal && judge_build_cache(j, name, e)))
		return -1;
	if (!found)
		return is_removal || anonymous ? 0
		                               : judge_collection(j, "createvolume", "volumes", e);
	if (is_host_path(&v) && !is_removal)
		return refuse_host_path(j, arena_printf(j->state.a, "volume %.*s", STR_ARG(name)),
		                        e);
	if (volume_holds_binds(name) && need_tree(j, e))
		return -1;
	return need_named(j, "getvolume", "volumes", name, e)
	               ?: judge_volume_owners(j, NULL, name, e);
}

/* A name with placeholders needs the right to every volume that it can come to mean. */
static int need_volumes(const struct judge *j, const struct effect *it, bool is_removal,
                        struct err *e)
{
	const struct str any = STR("*");
	const struct placeholder_values all = { any, any, any, any, any, any, any, any, any };
	struct arena *a = j->state.a;
	struct str glob = placeholders_expand(a, it->object, &all), start, rest, prefix, from;
	struct pair next;
	int found;

	if (need_volume(j, it->object, it->anonymous, is_removal, e))
		return -1;
	if (!str_cut(glob, '*', &start, &rest))
		return 0;
	from = prefix = key_join(a, key_prefix(a, KEY_VOLUME, j->account), start);
	while ((found = j->state.first(j->state.txn, prefix, from, &next, e)) > 0) {
		struct str name = str_drop(next.key, prefix.n - start.n);

		if (str_glob(glob, name) && need_volume(j, name, false, is_removal, e))
			return -1;
		from = key_join(a, next.key, KEY_JUST_AFTER);
	}
	return found;
}

int judge_volume_loss(const struct judge *j, const struct volume *v, struct err *e)
{
	struct str whole = pairs_value(&v->options, OPTION_NODE_VOLUME_OF);

	if (whole.n && need_named(j, "deletevolume", "volumes", whole, e) == 0)
		return 0;
	return need_named(j, "deletevolume", "volumes", v->name, e);
}

int judge_removed_volume(const struct judge *j, const char *action, const struct removed_volume *it,
                         struct err *e)
{
	struct str name = it->whole.name.n ? it->whole.name : it->volume.name;
	struct policy_resource was = { .path = path_of(j, "volumes", name),
		                       .role_tags = it->roles };

	if ((volume_holds_binds(name) && need_tree(j, e)) || judge_removed_volume_owners(j, it, e))
		return -1;
	return need(j, action, was, e);
}

/* --- secrets and configs --- */

/* One that has been removed gives nothing to anybody. */
static int need_secret(const struct judge *j, struct str id, struct err *e)
{
	struct secret s = { 0 };
	int found = get(j->state, KEY_SECRET, j->account, id, secret_fields, &s, e);
	const char *collection = s.is_config ? "configs" : "secrets";
	struct policy_resource o = { .path = path_of(j, collection, id),
		                     .alias = path_of(j, collection, s.name),
		                     .tags = s.labels };

	if (found <= 0)
		return found;
	return tags_read(j, collection, id, &o, e)
	               ?: need(j, s.is_config ? "getserviceconfig" : "usesecret", o, e);
}

/* A route would use a secret that gets this name later, so the name counts if there is none. */
static int need_route_secret(const struct judge *j, struct str name, bool is_removal, struct err *e)
{
	struct secret s;
	int found = secret_named(j->state, j->account, name, &s, e);

	if (found)
		return found < 0 ? -1 : need_secret(j, s.id, e);
	return is_removal ? 0 : need_named(j, "usesecret", "secrets", name, e);
}

/* --- routes --- */

/* A role that says nothing about host names has them all, if it may create containers. */
int judge_host_name(const struct judge *j, struct str name, struct err *e)
{
	struct policy_resource machines = { .path = path_of(j, "machines", STR("")) };
	struct policy_request create;

	if (tags_read(j, "machines", STR(""), &machines, e))
		return -1;
	create = request_of(j, "createmachine", machines);
	for (size_t i = 0; i < j->roles.n; i++)
		if (!policy_role_names(&j->roles.v[i], STR(ACTION_HOST_NAME)) &&
		    policy_allows(&(struct policy_roles){ &j->roles.v[i], 1 }, &create))
			return 0;
	return need(j, ACTION_HOST_NAME, untaggable(j, "hostnames", name), e);
}

/* A role that allows the request, and says nothing about host names, lifts the others' limit. */
bool judge_is_limited_to_hosts(const struct judge *j, const struct policy_request *q)
{
	bool is_limited = false;

	for (size_t i = 0; i < j->roles.n; i++) {
		if (policy_role_names(&j->roles.v[i], STR(ACTION_HOST_NAME)))
			is_limited = true;
		else if (policy_allows(&(struct policy_roles){ &j->roles.v[i], 1 }, q))
			return false;
	}
	return is_limited;
}

static int need_site(const struct judge *j, const char *action, struct policy_resource site,
                     const struct effects *has, struct err *e)
{
	struct policy_request q = request_of(j, action, site);

	if (!judge_is_limited_to_hosts(j, &q))
		return 0;
	for (const struct effect *it = has->v; it < has->v + has->n; it++)
		if (it->kind == EFFECT_ROUTE && judge_host_name(j, it->object, e))
			return -1;
	return 0;
}

int judge_site_change(const struct judge *j, const char *action, const struct service *s,
                      const struct effects *has, struct err *e)
{
	struct policy_resource site;

	return service_resource(j, s, &site, e) ?: need_site(j, action, site, has, e);
}

int judge_site_removal(const struct judge *j, const struct container *ct, struct err *e)
{
	struct effects has = effects_of(j->state.a, ct);
	struct policy_resource site;

	return container_resource(j, ct, &site, e) ?: need_site(j, "deletemachine", site, &has, e);
}

/* --- effects --- */

static int need_own_socket(const struct judge *j, const struct effect *it, struct err *e)
{
	if (str_eq(it->author, j->user_id))
		return 0;
	return err_set(e, EPERM,
	               "user %.*s may not add an API socket that has the rights of somebody else; "
	               "add the mount with an update instead",
	               STR_ARG(j->request.user));
}

/* Removing a socket, nesting or the use of another container needs no right. */
static int need_effect(const struct judge *j, const struct effect *it, bool is_removal,
                       struct err *e)
{
	switch (it->kind) {
	case EFFECT_VOLUME:
		return need_volumes(j, it, is_removal, e);
	case EFFECT_BUILD_CACHE:
		return judge_collection(j, "createimage", "images", e)
		               ?: judge_build_cache(j, it->object, e);
	case EFFECT_TREE:
		return need_tree(j, e) ?: judge_tree_path(j, it->object, e);
	case EFFECT_HOST_PATH:
		return is_removal ? 0 : refuse_host_path(j, it->object, e);
	case EFFECT_SOCKET:
		return is_removal ? 0 : need_own_socket(j, it, e);
	case EFFECT_NESTING:
		return is_removal ? 0 : judge_collection(j, ACTION_NESTING, "machines", e);
	case EFFECT_SECRET:
	case EFFECT_CONFIG:
		return need_secret(j, it->object, e);
	case EFFECT_ROUTE:
		return judge_host_name(j, it->object, e);
	case EFFECT_ROUTE_SECRET:
		return need_route_secret(j, it->object, is_removal, e);
	case EFFECT_NAMESPACE:
	case EFFECT_VOLUMES_FROM:
		return is_removal ? 0 : need_container(j, "execmachine", it->object, e);
	case EFFECT_LINK:
		return is_removal ? 0 : need_container(j, "getmachine", it->object, e);
	}
	return err_set(e, EPERM, "the effect %d has no action", (int)it->kind);
}

int judge_added(const struct judge *j, const struct effects *added, struct err *e)
{
	for (size_t i = 0; i < added->n; i++)
		if (need_effect(j, &added->v[i], false, e))
			return -1;
	return 0;
}

int judge_removed(const struct judge *j, const struct effects *removed, struct err *e)
{
	for (size_t i = 0; i < removed->n; i++)
		if (need_effect(j, &removed->v[i], true, e))
			return -1;
	return 0;
}

/* Adds the mounts that --volumes-from can give: those of the container, and the same read-only. */
static int inherited_add(const struct judge *j, struct str ref, struct effects *out, struct err *e)
{
	struct container from = { 0 };

	if (container_read(j, ref, &from, e))
		return -1;
	for (int pass = 0; pass < 2; pass++) {
		struct effects all = effects_of(j->state.a, &from);

		for (size_t i = 0; i < all.n; i++)
			if (all.v[i].kind == EFFECT_VOLUME || all.v[i].kind == EFFECT_HOST_PATH)
				ARENA_APPEND(j->state.a, out, all.v[i]);
		for (size_t i = 0; i < from.mounts.n; i++)
			from.mounts.v[i].rw = false;
	}
	return 0;
}

/* Whoever may exec in a container has its volumes already, so those need no right of their own. */
int judge_written(const struct judge *j, const struct container *ct, struct err *e)
{
	struct effects all = effects_of(j->state.a, ct), inherited = { 0 }, own;

	for (const struct effect *it = all.v; it < all.v + all.n; it++)
		if (it->kind == EFFECT_VOLUMES_FROM && inherited_add(j, it->object, &inherited, e))
			return -1;
	own = effects_missing(j->state.a, &all, &inherited, false);
	return judge_added(j, &own, e);
}
