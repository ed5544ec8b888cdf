#include "api/auth/variables.h"

#include "api/auth/resource.h"
#include "codec/json_tree.h"

static bool may(struct req *r, struct view_txn *t, const char *action, const char *collection,
                struct str ref)
{
	struct err ignored;
	struct resource o;

	return resource_find(r, t, str_of(collection), ref, &o, &ignored) == 0 &&
	       api_authorize(r, action, &o.policy, &ignored) == 0;
}

static struct str name_of(struct str setting)
{
	ptrdiff_t end = str_find(setting, '=');

	return end < 0 ? setting : str_head(setting, (size_t)end);
}

void container_variables_conceal(struct req *r, struct view_txn *t, struct container *c)
{
	if (!who(r)->user.n || may(r, t, "createmachine", "machines", STR("")) ||
	    may(r, t, "execmachine", "machines", c->id))
		return;
	for (size_t i = 0; i < c->config.env.n; i++)
		c->config.env.v[i] = name_of(c->config.env.v[i]);
}

/* A spec keeps the case in which its client wrote the members. */
static void values_drop(struct arena *a, struct json *j)
{
	bool is_env = str_eq_nocase(str_of(j->name), STR("Env"));

	JSON_EACH (member, j) {
		if (is_env)
			member->text = arena_cstr(a, name_of(str_of(member->text)));
		values_drop(a, member);
	}
}

/* The driver of an operation compares specs, and shows none. */
struct raw service_variables_conceal(struct req *r, struct view_txn *t, struct arena *a,
                                     struct str name, struct raw json)
{
	struct json *spec;

	if (!json.json.n || !who(r)->user.n || who(r)->operation.number ||
	    may(r, t, "createservice", "services", STR("")) ||
	    may(r, t, "updateservice", "services", name))
		return json;
	if (!(spec = json_parse(a, json.json, NULL)))
		return (struct raw){ STR("{}") };
	values_drop(a, spec);
	return (struct raw){ json_print(a, spec) };
}
