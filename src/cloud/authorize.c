/* Which object a CloudAPI request acts on, and that object's role tags. */
#include "cloud/fabrics.h"
#include "cloud/machine.h"
#include "cloud/rbac.h"
#include "codec/json_format.h"

#include <errno.h>

#define BELOW_ACCOUNT "/{account}/"
#define FROM_REQUEST  "{action}"

static struct str segment(struct str path, int n)
{
	struct str part = STR_NONE;

	while (n-- >= 0)
		str_cut(path, '/', &part, &path);
	return part;
}

struct str cloud_collection(const struct req *r)
{
	struct str collection = segment(r->head.path, 2);

	if (str_is(collection, "changefeed"))
		return STR("machines");
	if (str_is(collection, "fabrics") && str_is(segment(r->head.path, 6), "networks"))
		return STR("networks");
	return collection;
}

/* The first variable after the collection, or NULL. */
static struct pair *object_variable(struct req *r)
{
	size_t i = req_var(r, "vlan").n && str_is(cloud_collection(r), "networks") ? 2 : 1;

	return i < r->vars.n ? &r->vars.v[i] : NULL;
}

static int object_find(struct req *r, struct view_txn *t, struct resource *o, struct err *e)
{
	const struct pair *variable = object_variable(r);

	return resource_find(r, t, cloud_collection(r), variable ? variable->val : STR_NONE, o, e);
}

static int role_tags_set(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct role_tags in = { .collection = cloud_collection(r) };
	struct resource o;
	struct params p;
	struct strs names, shown;
	struct str json;

	if (params_read(r, &p, e))
		return -1;
	if (!param_json(&p, "role-tag").n)
		return err_set(e, ENODATA, "role-tag is required");
	names = param_list(&p, "role-tag");
	for (size_t i = 0; i < names.n; i++)
		names.v[i] = scalar_text(p.a, names.v[i]);
	if (params_check(&p, e) || api_view(r, &t, e) || object_find(r, &t, &o, e) ||
	    api_role_ids(&t, p.a, who(r)->login, &names, &in.roles, e) ||
	    api_role_names(&t, p.a, who(r)->login, &in.roles, &shown, e))
		return -1;
	view_end(&t);
	if (object_variable(r) && !o.id.n)
		return err_set(e, EINVAL, "this object has the role tags of /my/%.*s; set those",
		               STR_ARG(in.collection));
	in.id = o.id;
	json = json_format(p.a, "{'name':'%.*s','role-tag':%s}", STR_ARG(o.policy.path),
	                   json_strings(p.a, shown).p);
	return cloud_command(r, CMD_ROLE_TAGS_SET, role_tags_fields, &in, e)
	               ?: cloud_reply(r, 200, json, e);
}

void cloud_route_role_tags(struct req *r)
{
	static const struct endpoint route = {
		PUT, BELOW_ACCOUNT "{path...}", role_tags_set, 0, "", "setroletags"
	};
	const struct endpoint *known = cloud_endpoints;
	struct str path = r->head.path, ref;

	if (r->endpoint || !str_is(r->head.method, "PUT") || str_glob(STR("/*/*/*/?*"), path) ||
	    !segment(path, 1).n || !http_unescape(&r->arena, segment(path, 3), false, &ref))
		return;
	while (known->method && !str_eq(segment(str_of(known->path), 2), segment(path, 2)))
		known++;
	if (!known->method)
		return;
	r->endpoint = &route;
	pairs_add(&r->arena, &r->vars, STR("account"), segment(path, 1));
	if (ref.n)
		pairs_add(&r->arena, &r->vars, STR("id"), ref);
}

static void role_tags_show(struct req *r)
{
	auto_view t = { 0 };
	struct resource o;
	struct strs names;
	struct err ignored; /* the handler will meet it too */

	if (!api_view(r, &t, &ignored) && !object_find(r, &t, &o, &ignored) &&
	    !api_role_names(&t, &r->arena, who(r)->login, &o.own_tags, &names, &ignored) && names.n)
		reply_header(r, "role-tag", strs_join(&r->arena, &names, ','));
}

/* "machine" and action=enable_firewall make "enablemachinefirewall". */
static const char *action_asked(struct params *p, const char *noun)
{
	struct str rest = str_head(param_text(p, "action"), 64), word, action;

	str_cut(rest, '_', &word, &rest);
	action = arena_printf(p->a, "%.*s%s", STR_ARG(word), noun);
	while (rest.n && str_next(&rest, '_', &word))
		action = arena_printf(p->a, "%s%.*s", action.p, STR_ARG(word));
	return action.p;
}

/* A pool is no object of the account, so it has the role tags of /my/networks. */
static bool names_pool(struct req *r)
{
	struct pools pools;
	struct err ignored;

	return str_is(cloud_collection(r), "networks") && req_var(r, "id").n &&
	       !req_var(r, "vlan").n && cloud_pools_read(r, &pools, &ignored) == 0 &&
	       cloud_pool_pick(&pools, req_var(r, "id"));
}

static int authorize_user(struct req *r, struct err *e)
{
	const char *action = r->endpoint->action;
	bool asks = str_starts(str_of(action), STR(FROM_REQUEST));
	bool commits = str_is(str_of(action), "createimagefrommachine");
	struct params p;

	if ((asks || commits) && params_read(r, &p, e))
		return -1;
	if (commits)
		return resource_authorize(r, action, STR("machines"), param_text(&p, "machine"), e);
	if (asks)
		action = action_asked(&p, action + strlen(FROM_REQUEST));
	if (str_is(str_of(action), "createkey") && cloud_caller(r)->operator_)
		action = NULL; /* that key would be an operator's */
	if (cloud_is_read(r) && names_pool(r))
		return resource_authorize(r, action, STR("networks"), STR_NONE, e);
	return route_authorize(r, action, cloud_collection(r), object_variable(r), e);
}

int cloud_authorize_route(struct req *r, struct err *e)
{
	struct pair *volume = str_is(cloud_collection(r), "volumes") ? object_variable(r) : NULL;

	if ((volume && cloud_volume_resolve(r, &volume->val, e)) ||
	    (who(r)->user.n && authorize_user(r, e))) {
		reply_error(r, r->listener->status_of(e->code), e);
		return -1;
	}
	if (cloud_is_read(r) && req_var(r, "account").n)
		role_tags_show(r);
	return 0;
}
