/* Says at once which promise to tenants will not hold. A request that fails here is no error, since
 * the change has been made. */
#include "tool/verbs.h"

#include "base/find.h"
#include "model/billing/billing.h"
#include "model/billing/package.h"
#include "tool/request.h"

static void warning_print(struct admin *c, struct str text)
{
	fflush(stdout);
	fprintf(stderr, "Warning: %.*s\n", STR_ARG(table_clean(&c->arena, text)));
}

static struct str names_join(struct admin *c, const struct strs *names)
{
	return strs_join(&c->arena, names, ' ');
}

void tenant_problems_warn(struct admin *c)
{
	struct problem_list all = { 0 };

	if (admin_ask(c, "GET", STR("/triton/v1/problems"), problem_list_fields, &all,
	              &(struct err){ 0 }))
		return;
	for (const struct problem *p = all.problems.v; p < all.problems.v + all.problems.n; p++)
		if (!p->account.n)
			warning_print(c, arena_printf(&c->arena, "%s: %.*s",
			                              problem_subject(&c->arena, p).p,
			                              STR_ARG(p->text)));
}

void missing_quotas_warn(struct admin *c)
{
	struct status s = { 0 };
	struct strs names = { 0 };

	if (admin_ask(c, "GET", STR("/triton/v1/status"), status_fields, &s, &(struct err){ 0 }))
		return;
	for (const struct node_status *n = s.nodes.v; n < s.nodes.v + s.nodes.n; n++)
		if (n->server && !n->stale && !n->quotas)
			strs_add(&c->arena, &names, n->name);
	if (names.n)
		warning_print(c, arena_printf(&c->arena,
		                              "a container that writes beyond --disk is paused on "
		                              "nodes without disk quotas: %.*s. Mount their data "
		                              "directory with prjquota.",
		                              STR_ARG(names_join(c, &names))));
}

void missing_prices_warn(struct admin *c)
{
	struct packages all = { 0 };
	struct price_list list = { 0 };
	struct strs names = { 0 };
	struct err e;

	if (admin_get_list(c, STR("/triton/v1/packages"), package_fields, &all, &e) ||
	    admin_ask(c, "GET", STR("/triton/v1/prices"), price_list_fields, &list, &e))
		return;
	for (const struct package *p = all.v; p < all.v + all.n; p++)
		if (!FIND_BY(&list.prices, package, p->name))
			strs_add(&c->arena, &names, p->name);
	if (names.n)
		warning_print(c,
		              arena_printf(&c->arena,
		                           "these packages have no price, and cost nothing: %.*s. "
		                           "`triton datacenter set price AMOUNT` prices all by the "
		                           "GiB-hour.",
		                           STR_ARG(names_join(c, &names))));
}
