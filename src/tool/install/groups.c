/* The step of --dedicated-managers. */
#include "tool/install/install.h"

#include "model/node/group.h"

bool host_is_in_managers_group(const struct install *i, const struct host *h)
{
	struct str own = STR_NONE;

	if (i->flags.dedicated_managers)
		return false;
	EACH_NODE (d, i)
		if (str_eq(d->node.id, host_fact(h, "node")))
			own = d->node.group;
	EACH_NODE (d, i)
		if (!d->node.worker && str_eq(d->node.group, own))
			return true;
	return false;
}

static bool is_outside(struct str group)
{
	return !str_is(group, GROUP_MANAGERS);
}

/* Earlier steps may have added nodes. The operators go first, so that their containers stay. */
static int managers_dedicate(struct install *i, const struct step *step, struct err *e)
{
	struct accounts accounts = { 0 };
	struct node_details nodes = { 0 };
	struct str text;

	(void)step;
	if (manager_call(i, &text, e, "account", "list", "--json") ||
	    json_decode_list(i->a, text, account_fields, sizeof *accounts.v, &accounts, e) ||
	    manager_call(i, &text, e, "node", "list", "--json") ||
	    json_decode_list(i->a, text, node_detail_fields, sizeof *nodes.v, &nodes, e))
		return -1;
	for (const struct account *a = accounts.v; a < accounts.v + accounts.n; a++)
		if (a->operator_ && is_outside(a->group) &&
		    manager_call(i, NULL, e, "account", "group", arena_cstr(i->a, a->login),
		                 GROUP_MANAGERS, "--yes"))
			return -1;
	for (const struct node_detail *d = nodes.v; d < nodes.v + nodes.n; d++)
		if (!d->node.worker && is_outside(d->node.group) &&
		    manager_call(i, NULL, e, "node", "group", arena_cstr(i->a, d->node.id),
		                 GROUP_MANAGERS, "--yes"))
			return -1;
	return 0;
}

void plan_dedicated_managers(struct install *i)
{
	bool has_worker = false, is_due = !i->manager;

	EACH_HOST (h, i)
		has_worker |= h->worker && !host_is_leaving(i, h);
	EACH_NODE (d, i) {
		has_worker |= d->node.worker && !leaver_of(i, d->node.id);
		is_due |= !d->node.worker && is_outside(d->node.group);
	}
	for (size_t k = 0; k < i->dc.accounts.n; k++)
		is_due |= i->dc.accounts.v[k].operator_ && is_outside(i->dc.accounts.v[k].group);
	if (!has_worker)
		install_fail(i, NULL,
		             "--dedicated-managers leaves tenants no node; remedy: name a worker, "
		             "which is any host after the first %d",
		             INSTALL_MANAGERS);
	if (is_due)
		plan_add(i, (struct step){ .run = managers_dedicate },
		         "put the managers and the operators into the group " GROUP_MANAGERS
		         "; what tenants have on managers moves to workers");
}
