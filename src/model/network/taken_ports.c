#include "model/network/taken_ports.h"

struct str taken_port_key(struct arena *a, int64_t number, bool udp)
{
	return arena_printf(a, "%lld/%s", (long long)number, udp ? "udp" : "tcp");
}

static void node_add(struct arena *a, struct pairs *ports, struct str key, struct str node)
{
	const struct str *others = pairs_get(ports, key);

	pairs_set(a, ports, key,
	          others ? arena_printf(a, "%.*s, %.*s", STR_ARG(*others), STR_ARG(node)) : node);
}

struct pairs taken_ports_of(struct arena *a, const struct nodes *all, struct str service_id)
{
	struct pairs ports = { 0 };

	for (const struct node *n = all->v; n < all->v + all->n; n++)
		for (size_t i = 0; i < n->taken_ports.n && !str_is(n->state, "lost"); i++) {
			const struct taken_port *it = &n->taken_ports.v[i];

			if (str_eq(it->service, service_id))
				node_add(a, &ports, taken_port_key(a, it->number, it->udp),
				         n->name);
		}
	for (struct pair *p = ports.v; p < ports.v + ports.n; p++)
		p->val = arena_printf(a,
		                      "another program has its port %s on %.*s, and keeps it; stop "
		                      "that program, or publish another port",
		                      p->key.p, STR_ARG(p->val));
	return ports;
}
