/* What keeps groups of nodes (model/node/group.h) from their promise, or an account from its work.
 */
#include "api/problem/list.h"

#include "api/node/group_strays.h"
#include "model/keys.h"

static const struct node *manager_for(const struct group_survey *g, const struct account *a)
{
	for (const struct node *n = g->nodes.v; n < g->nodes.v + g->nodes.n; n++)
		if (!n->worker && group_has(node_present_group(n), a))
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

static void change_report(struct problem_search *s, const char *kind, struct str name,
                          struct str former, struct str group)
{
	problem_reportf(
		s, (struct problem){ .kind = str_of(kind), .name = name, .wait = WAIT_LONG },
		"its work has not all left group %.*s; `triton %s group %.*s %.*s` says why",
		STR_ARG(former), kind, STR_ARG(name), STR_ARG(group_name(group)));
}

int find_group_problems(struct problem_search *s, struct err *e)
{
	const struct account *tenant = NULL;
	struct group_survey g;

	if (!view_count(s->t, STR(KEY_GROUPS)))
		return 0;
	if (group_survey_begin(s->t, s->a, &g, e))
		return -1;
	s->work += (int64_t)g.accounts.n;
	for (const struct node *n = g.nodes.v; n < g.nodes.v + g.nodes.n; n++)
		if (n->former_group.n)
			change_report(s, "node", n->name, n->former_group, n->group);
	for (const struct account *a = g.accounts.v; a < g.accounts.v + g.accounts.n; a++) {
		if (!has_node(&g, a))
			problem_reportf(
				s, (struct problem){ .kind = STR("account"), .name = a->login },
				"its group has no node, so its work waits; run `triton node "
				"group NODE %.*s`",
				STR_ARG(group_name(a->group)));
		else if (a->former_group.n)
			change_report(s, "account", a->login, a->former_group, a->group);
		if (!tenant && !a->operator_ && manager_for(&g, a))
			tenant = a;
	}
	if (tenant && has_two_groups(&g))
		problem_reportf(
			s, (struct problem){ .kind = STR("groups") },
			"account %.*s runs on a manager, where a break-in reaches every group; "
			"run `triton node group %.*s " GROUP_MANAGERS "`",
			STR_ARG(tenant->login), STR_ARG(manager_for(&g, tenant)->name));
	if (has_two_groups(&g) && str_is(s->dc->encryption, "off"))
		problem_reportf(
			s, (struct problem){ .kind = STR("encryption") },
			"it is off, so a worker can forge and overhear the packets of other "
			"groups; run `triton datacenter set encryption on`");
	return 0;
}
