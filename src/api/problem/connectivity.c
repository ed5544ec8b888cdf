/* Nodes that are up, but that other nodes cannot connect to (node/network/connectivity.h), and
 * ports that do not lead to their service. */
#include "api/problem/list.h"

#include "base/map_values.h"
#include "model/network/taken_ports.h"
#include "model/service/service.h"
#include "store/view_records.h"

static const struct field place_fields[] = {
	FIELD(4, container, node, "node", 0),
	FIELD(20, container, want, "want", 0),
	FIELD_END,
};

static bool is_up(const struct node *n)
{
	return !str_is(n->state, "lost") && !n->shutdown;
}

/* Returns the name of a node that cannot connect to `n`, or nothing. */
static struct str witness_of(const struct nodes *all, const struct node *n)
{
	for (const struct node *other = all->v; other < all->v + all->n; other++)
		if (strs_has(&other->unreachable, n->id) && is_up(other))
			return other->name;
	return STR_NONE;
}

/* Returns 1 if a container of the searched account is to run on that node. */
static int account_uses(struct problem_search *s, const struct node *n, struct err *e)
{
	auto_records all = view_records(s->t, problem_prefix(s, KEY_CONTAINER), place_fields, e);
	struct container c;

	while (RECORDS_NEXT(&all, &c))
		if (c.want == WANT_RUNNING && str_eq(c.node, n->id))
			return 1;
	return all.failed ? -1 : 0;
}

int find_unreachable_nodes(struct problem_search *s, struct err *e)
{
	struct nodes all = { 0 };

	if (view_nodes(s->t, s->a, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++) {
		struct problem p = { s->account, STR("node"), .name = n->name };
		struct str witness = is_up(n) ? witness_of(&all, n) : STR_NONE;
		int concerned = 1;

		if (!witness.n)
			continue;
		if (s->account.n)
			concerned = account_uses(s, n, e);
		if (concerned < 0)
			return -1;
		p.level = PROBLEM_CRITICAL;
		if (concerned)
			problem_reportf(
				s, p,
				"node %.*s cannot connect to it, so its containers may be cut "
				"off; its firewall must admit all other nodes, which `triton "
				"install` sees to",
				STR_ARG(witness));
	}
	return 0;
}

static void taken_ports_report(struct problem_search *s, const struct nodes *all,
                               const struct taken_port *it)
{
	struct pairs ports = taken_ports_of(s->a, all, it->service);
	struct service service = { 0 };

	if (ports.n &&
	    view_get(s->t, s->a, service_key(s->a, it->account, it->service), service_fields,
	             &service, NULL) == 1 &&
	    !service.removed)
		problem_reportf(s,
		                (struct problem){ service.account, STR("service"),
		                                  .name = service.spec.name },
		                "%s%s", ports.v[0].val.p,
		                ports.n > 1 ? ". More of its ports are taken" : "");
}

int find_taken_ports(struct problem_search *s, struct err *e)
{
	struct nodes all = { 0 };
	auto_map seen = { 0 };

	if (view_nodes(s->t, s->a, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		for (size_t i = 0; i < n->taken_ports.n; i++)
			if (!map_put(&seen, n->taken_ports.v[i].service, s))
				taken_ports_report(s, &all, &n->taken_ports.v[i]);
	return 0;
}
