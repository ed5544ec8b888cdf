#include "policy/reader.h"

#include <ctype.h>
#include <errno.h>

/* Only the star is special. */
static bool glob_matches(struct str glob, struct str text, bool lower_glob)
{
	size_t g = 0, t = 0, after_star = 0, resume = 0;

	while (t < text.n) {
		int c = g < glob.n ? (unsigned char)glob.p[g] : -1;

		if (c == '*') {
			after_star = ++g;
			resume = t;
		} else if ((lower_glob ? tolower(c) : c) == (unsigned char)text.p[t]) {
			g++;
			t++;
		} else if (after_star) {
			g = after_star;
			t = ++resume;
		} else {
			return false;
		}
	}
	while (g < glob.n && glob.p[g] == '*')
		g++;
	return g == glob.n;
}

static bool item_matches(struct rule_reader *r, struct str text, bool nocase)
{
	return rule_at_regex(r) ? rule_regex_matches(r, text)
	                        : glob_matches(r->token, text, nocase);
}

static bool is_user(struct rule_reader *r)
{
	return item_matches(r, r->q->user, false);
}

static bool is_action(struct rule_reader *r)
{
	return item_matches(r, r->q->action, true);
}

static bool is_path(struct rule_reader *r, struct str path)
{
	struct str account, below;

	if (rule_at_regex(r) || !(str_is(r->token, "/my") || str_starts(r->token, STR("/my/"))))
		return item_matches(r, path, false);
	str_cut(str_drop(path, 1), '/', &account, &below);
	return glob_matches(str_drop(r->token, 4), below, false);
}

static bool is_resource(struct rule_reader *r)
{
	const struct policy_resource *o = &r->q->resource;

	if (!str_starts(r->token, STR("/")) && !str_starts(r->token, STR("*")))
		return rule_expected(r,
		                     "a comma between actions, or a path such as /my/machines/*");
	return is_path(r, o->path) || (o->alias.n && is_path(r, o->alias));
}

static bool list_matches(struct rule_reader *r, bool (*matches)(struct rule_reader *),
                         const char *what)
{
	bool found = false, comma;

	do {
		if (!rule_at_word(r))
			return rule_expected(r, what);
		found |= rule_at(r, "all") || rule_at(r, "everything") || rule_at(r, "anything") ||
		         matches(r);
		rule_next(r);
		comma = rule_take(r, ",");
	} while (rule_take(r, "and") || comma);
	return found;
}

/* `tagged`: the resource has the role tag of the rule's role. */
static bool rule_allows(struct rule_reader *r, bool tagged)
{
	bool user, action, resource, condition = true;

	r->rest = r->text;
	rule_next(r);
	user = rule_at(r, "can") || list_matches(r, is_user, "CAN");
	if (!rule_take(r, "can"))
		return rule_expected(r, "CAN");
	action = list_matches(r, is_action, "an action");
	resource = rule_at_word(r) ? list_matches(r, is_resource, "a resource") : tagged;
	r->in_condition = true;
	if (rule_take(r, "when") || rule_take(r, "if") || rule_take(r, "where"))
		condition = rule_condition(r, 0);
	if (r->token.p)
		return rule_expected(r, "the end of the rule");
	if (r->failed || !user || !action)
		return false;
	if (!r->q->resource.path.n)
		return condition || r->lacking;
	return resource && (r->lacking ? r->q->is_past : condition);
}

bool policy_allows(const struct policy_roles *roles, const struct policy_request *q)
{
	for (const struct policy_role *role = roles->v; role < roles->v + roles->n; role++) {
		bool tagged = strs_has(&q->resource.role_tags, role->id);

		if (str_is(role->name, ROLE_ADMINISTRATOR))
			return true;
		for (size_t k = 0; k < role->rules.n; k++)
			if (rule_allows(&(struct rule_reader){ .text = role->rules.v[k], .q = q },
			                tagged))
				return true;
	}
	return false;
}

int policy_authorize(const struct policy_roles *roles, const struct policy_request *q,
                     struct err *e)
{
	struct str shown = q->resource.alias.n ? q->resource.alias : q->resource.path;
	const char *why = "no rule of an active role allows it";
	struct policy_request tagged = *q;
	auto_arena a = ARENA_INIT;

	if (policy_allows(roles, q))
		return 0;
	tagged.resource.role_tags = policy_role_ids(&a, roles);
	if (!roles->n)
		why = "the user has no default role";
	else if (policy_allows(roles, &tagged))
		why = "it lacks the role's tag; set that, or name the resource in the rule";
	else if (roles->n == 1)
		why = arena_printf(&a,
		                   "the user has the role %.*s, and none of its rules allows that",
		                   STR_ARG(str_head(roles->v->name, 64)))
		              .p;
	return err_set(e, EPERM, "user %.*s may not %.*s%s%.*s: %s", STR_ARG(q->user),
	               STR_ARG(q->action), shown.n ? " on " : "", STR_ARG(str_head(shown, 100)),
	               why);
}

struct strs policy_role_ids(struct arena *a, const struct policy_roles *roles)
{
	struct strs ids = { arena_new_n(a, struct str, roles->n), roles->n };

	for (size_t i = 0; i < ids.n; i++)
		ids.v[i] = roles->v[i].id;
	return ids;
}

static bool rule_names(struct rule_reader *r)
{
	bool comma;

	r->rest = r->text;
	rule_next(r);
	while (r->token.p && !rule_take(r, "can"))
		rule_next(r);
	do {
		if (!rule_at_word(r))
			return false;
		if (str_eq_nocase(r->token, r->q->action))
			return true;
		rule_next(r);
		comma = rule_take(r, ",");
	} while (rule_take(r, "and") || comma);
	return false;
}

bool policy_role_names(const struct policy_role *role, struct str action)
{
	const struct policy_request q = { .action = action };

	for (size_t k = 0; k < role->rules.n; k++)
		if (rule_names(&(struct rule_reader){ .text = role->rules.v[k], .q = &q }))
			return true;
	return false;
}

int policy_rule_check(struct str rule, struct err *e)
{
	static const struct policy_request nothing;
	struct rule_reader r = { .text = rule, .q = &nothing, .e = e };

	if (rule.n > POLICY_RULE_MAX || str_has_nul(rule) || !str_is_utf8(rule))
		return err_set(e, EINVAL, "a rule is at most %d bytes of UTF-8", POLICY_RULE_MAX);
	rule_allows(&r, false);
	return r.failed ? -1 : 0;
}
