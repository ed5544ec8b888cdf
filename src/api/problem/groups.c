/* What keeps groups of nodes (model/node/group.h) from their promise, or an account from its work.
 */
#include "api/problem/list.h"

#include "api/node/group_copies.h"
#include "api/node/group_strays.h"
#include "model/container/container.h"
#include "model/keys.h"
#include "store/view_records.h"

static bool has_container_on(struct problem_search *s, const struct account *a,
                             const struct node *n)
{
	auto_records all = view_records(s->t, key_prefix(s->a, KEY_CONTAINER, a->login),
	                                container_fields, NULL);
	struct container c;

	for (; RECORDS_NEXT(&all, &c); s->work++)
		if (str_eq(c.node, n->id))
			return true;
	return all.failed;
}

/* One that takes the account's work, or still has some. Mere files run nothing, and a removed
 * volume may hold a change of groups up for days. */
static const struct node *manager_for(struct problem_search *s, const struct group_survey *g,
                                      const struct account *a)
{
	for (const struct node *n = g->nodes.v; n < g->nodes.v + g->nodes.n; n++)
		if (!n->worker && group_has(node_present_group(n), a) &&
		    (group_suits(n, a) || has_container_on(s, a, n)))
			return n;
	return NULL;
}

static bool has_node(const struct group_survey *g, const struct account *a)
{
	for (const struct node *n = g->nodes.v; n < g->nodes.v + g->nodes.n; n++)
		if (group_suits(n, a))
			return true;
	return false;
}

static bool has_two_groups(const struct group_survey *g)
{
	for (const struct node *n = g->nodes.v; n < g->nodes.v + g->nodes.n; n++)
		if (!str_eq(n->group, g->nodes.v->group))
			return true;
	return false;
}

/* Every change waits for all copies of objects that are on the wrong worker. */
static void change_report(struct problem_search *s, const char *kind, struct str name,
                          struct str former, struct str group, const struct strs *copies)
{
	struct str why = copies->n ? arena_printf(s->a, ": %.*s", STR_ARG(copies->v[0])) : STR("");

	problem_reportf(
		s, (struct problem){ .kind = str_of(kind), .name = name, .wait = WAIT_LONG },
		"its work has not all left group %.*s%.*s; `triton %s group %.*s %.*s` says %s",
		STR_ARG(former), STR_ARG(why), kind, STR_ARG(name), STR_ARG(group_name(group)),
		why.n ? "what else is left" : "why");
}

int find_group_problems(struct problem_search *s, struct err *e)
{
	const struct account *tenant = NULL;
	struct strs copies = { 0 };
	struct group_survey g;

	if (!view_count(s->t, STR(KEY_GROUPS)))
		return 0;
	if (group_survey_begin(s->t, s->a, &g, e) || group_copies_explain(s->t, s->a, &copies, e))
		return -1;
	s->work += (int64_t)g.accounts.n;
	for (const struct node *n = g.nodes.v; n < g.nodes.v + g.nodes.n; n++)
		if (n->former_group.n)
			change_report(s, "node", n->name, n->former_group, n->group, &copies);
	for (const struct account *a = g.accounts.v; a < g.accounts.v + g.accounts.n; a++) {
		if (!has_node(&g, a))
			problem_reportf(
				s, (struct problem){ .kind = STR("account"), .name = a->login },
				"its group has no node, so its work waits; run `triton node "
				"group NODE %.*s`",
				STR_ARG(group_name(a->group)));
		else if (a->former_group.n)
			change_report(s, "account", a->login, a->former_group, a->group, &copies);
		if (!tenant && !a->operator_ && manager_for(s, &g, a))
			tenant = a;
	}
	if (tenant && has_two_groups(&g))
		problem_reportf(
			s, (struct problem){ .kind = STR("groups") },
			"account %.*s runs on a manager, where a break-in reaches every group; "
			"run `triton node group %.*s " GROUP_MANAGERS "`",
			STR_ARG(tenant->login), STR_ARG(manager_for(s, &g, tenant)->name));
	if (has_two_groups(&g) && str_is(s->dc->encryption, "off"))
		problem_reportf(
			s, (struct problem){ .kind = STR("encryption") },
			"it is off, so a worker can forge and overhear the packets of other "
			"groups; run `triton datacenter set encryption on`");
	return 0;
}
