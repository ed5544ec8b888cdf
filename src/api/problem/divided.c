/* Projects whose volumes are on several nodes, although they could share one. */
#include "api/problem/list.h"

#include "store/project/gather.h"
#include "store/trial.h"
#include "store/view_records.h"

/* Only an account with volumes on two nodes can have such a project. */
static int accounts_find(struct problem_search *s, struct strs *out, struct err *e)
{
	auto_records all = view_records(s->t, problem_prefix(s, KEY_VOLUME), volume_fields, e);
	struct volume v, first = { 0 };

	while (RECORDS_NEXT(&all, &v)) {
		s->work++;
		if (!v.node.n || (out->n && str_eq(v.account, out->v[out->n - 1])))
			continue;
		if (!str_eq(v.account, first.account))
			first = (struct volume){ .account = arena_str(s->a, v.account),
				                 .node = arena_str(s->a, v.node) };
		else if (!str_eq(v.node, first.node))
			strs_add(s->a, out, first.account);
	}
	return all.failed ? -1 : 0;
}

static int account_check(struct problem_search *s, struct trial *trial, struct str account,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct command_env c = trial_env(trial, &a, account);
	struct divided_projects all;

	if (trial_rewind(trial, e) || divided_projects_find(&c, &all, e))
		return -1;
	for (const struct divided_project *it = all.v; it < all.v + all.n; it++) {
		const struct problem p = { account, STR("project"), .name = it->name,
			                   .level = PROBLEM_NOTICE };
		struct str nodes = it->homes.v[0];

		for (size_t i = 1; i < it->homes.n; i++)
			nodes = arena_printf(&a, "%.*s%s%.*s", STR_ARG(nodes),
			                     i + 1 < it->homes.n ? ", " : " and ",
			                     STR_ARG(it->homes.v[i]));
		problem_reportf(
			s, p,
			"its volumes are divided among the nodes %.*s, so it needs each of "
			"them, and a service may get its files over the network; put them on "
			"one node with `triton volume gather %.*s`",
			STR_ARG(nodes), STR_ARG(it->name));
	}
	return 0;
}

int find_divided_projects(struct problem_search *s, struct err *e)
{
	auto_trial *trial = trial_new(s->t, s->now_ns, e);
	struct strs accounts = { 0 };
	int rc = trial ? accounts_find(s, &accounts, e) : -1;

	for (size_t i = 0; !rc && i < accounts.n; i++)
		rc = account_check(s, trial, accounts.v[i], e);
	if (trial)
		s->work += trial_work(trial);
	return rc;
}
