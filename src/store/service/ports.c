/* A service's published ports: on the nodes, or on one address of a pool. See service_endpoint.h.
 */
#include "store/service/endpoint.h"

#include "base/map_values.h"
#include "model/project/project.h"
#include "store/network/address_use.h"
#include "store/network/pool.h"
#include "store/network/ports.h"
#include "store/service/backend.h"
#include "store/volume/drbd_volume.h"

#include <errno.h>

#define CHOSEN_FIRST  30000 /* Swarm's range, below that of containers */
#define CHOSEN_LAST   32767
#define PORTS_ACCOUNT 1024 /* of all its services */

/* --- the pool address --- */

/* A port whose number is left to us is looked for on the nodes, and is no reason for an address. */
static bool wants_address(const struct service_port *p)
{
	return port_is_ingress(p) && p->published;
}

static bool has_chosen(const struct service_endpoint *was)
{
	for (size_t i = 0; i < was->ports.n; i++)
		if (wants_address(&was->ports.v[i].asked))
			return true;
	return was->own.pool.n;
}

static bool is_in_pool(const struct pool *p, struct str text)
{
	struct pool_range r[2];
	struct err ignored;
	struct ip ip;

	return ip_parse(text, &ip) && ip.family == 4 && pool_parse(p, r, &ignored) == 0 &&
	       pool_range_index(&r[0], ip) >= 0;
}

/* The pool, and the address if the service names one. Without labels it stays as it is, also when
 * a pool has been added since. */
static int own_wanted(struct command_env *c, const struct service *s,
                      const struct pairs *container_labels, const struct service_endpoint *was,
                      struct own_address *out, struct err *e)
{
	const struct str *address = pairs_get(&s->spec.labels, STR(LABEL_ADDRESS));
	const struct str *pool = pairs_get(&s->spec.labels, STR(LABEL_POOL))
	                                 ?: pairs_get(container_labels, STR(LABEL_POOL));
	const struct pool *usual;
	struct pools all;

	if (!ports_have_ingress(&s->spec.ports))
		return 0;
	if (pools_load(c, &all, e))
		return -1;
	usual = pool_default(&all, s->account);
	for (size_t i = 0; address && i < all.n; i++)
		if (is_in_pool(&all.v[i], *address))
			*out = (struct own_address){ .pool = all.v[i].name, .ip = *address };
	if (address && (!out->pool.n || (pool && !str_eq(*pool, out->pool))))
		return err_set(e, EINVAL, LABEL_ADDRESS "=%.*s is no IPv4 address of %s",
		               STR_ARG(str_head(*address, 64)),
		               pool ? "the pool that " LABEL_POOL " names" : "an address pool");
	if (address || !all.n)
		return 0;
	if (pool)
		out->pool = str_is(*pool, "none") ? STR_NONE : *pool;
	else if (has_chosen(was))
		out->pool = was->own.pool;
	else
		for (size_t i = 0; usual && i < s->spec.ports.n; i++)
			if (wants_address(&s->spec.ports.v[i]))
				out->pool = usual->name;
	return 0;
}

static int own_release(struct command_env *c, const struct service_endpoint *s, struct err *e)
{
	const struct own_address *own = &s->own;
	struct pool p = { 0 };

	if (!own->ip.n)
		return 0;
	if (pool_load(c, own->pool, &p, e))
		return -1;
	return pool_address_give_back(c, &p, own->ip, service_holder(c->a, s), e);
}

static int own_take(struct command_env *c, struct service_endpoint *now, struct err *e)
{
	struct own_address *own = &now->own;
	struct pool p = { 0 };
	struct str key;

	if (pool_load(c, own->pool, &p, e) && e->code != ENOENT)
		return -1;
	if (!p.id.n || !pool_admits(&p, now->account))
		return err_set(e, EINVAL, "account %.*s has no address pool %.*s; ask an operator",
		               STR_ARG(now->account), STR_ARG(str_head(own->pool, 64)));
	if (!own->ip.n)
		return pool_address_take(c, &p, now->account, service_holder(c->a, now), &own->ip,
		                         e);
	key = key_make(c->a, KEY_ADDRESS, p.id, own->ip);
	if (txn_has(c->t, key))
		return err_set(e, EBUSY,
		               "address %.*s is already in use; leave out " LABEL_ADDRESS
		               " to get a free one",
		               STR_ARG(own->ip));
	return address_rest_check(c, own->ip, now->account, e)
	               ?: address_holder_set(c, &p, own->ip, service_holder(c->a, now), e);
}

/* A service's ports answer on every address. Clients of a pool address in the network's subnet
 * would be looked for there, not behind the gateway. */
static int entry_check(struct command_env *c, const struct service *s,
                       const struct service_endpoint *now, struct err *e)
{
	struct network net = { 0 };
	struct cidr subnet;
	struct ip ip;

	if (!s->spec.ports.n || !now->entry.network_id.n) /* a trial has no network */
		return 0;
	if (network_find(c, now->account, now->entry.network_id, &net, e))
		return -1;
	if (network_host_binding(&net).n)
		return err_set(
			e, EINVAL,
			"network %.*s has host_binding_ipv4, but a service's ports answer on "
			"every address; publish none and use `triton forward`, or use a "
			"network without that option",
			STR_ARG(net.name));
	if (!ip_parse(now->own.ip, &ip) || !cidr_parse(net.subnet, &subnet) ||
	    !cidr_has(subnet, ip))
		return 0;
	return err_set(
		e, EBUSY,
		"network %.*s overlaps address pool %.*s; use a network with another --subnet",
		STR_ARG(net.name), STR_ARG(now->own.pool));
}

static int own_claim(struct command_env *c, struct own_address wanted, struct service_endpoint *now,
                     struct err *e)
{
	if (str_eq(wanted.pool, now->own.pool) && (!wanted.ip.n || str_eq(wanted.ip, now->own.ip)))
		return 0;
	if (own_release(c, now, e))
		return -1;
	now->own = wanted;
	return wanted.pool.n ? own_take(c, now, e) : 0;
}

/* --- ports --- */

static struct str port_key(struct command_env *c, const struct endpoint_port *p)
{
	return published_key(c->a, &(struct published_port){ .proto = p->asked.protocol,
	                                                     .host_port = p->number });
}

static bool is_among(const struct service_endpoint *s, const struct endpoint_port *p, bool on_nodes)
{
	for (const struct endpoint_port *q = s->ports.v; q < s->ports.v + s->ports.n; q++)
		if (q != p && q->number == p->number &&
		    str_eq(q->asked.protocol, p->asked.protocol) &&
		    port_is_on_nodes(s, q) == on_nodes)
			return true;
	return false;
}

/* --- host ports that several services have --- */

/* Services of one account may have the same port in host mode; their tasks then keep to different
 * nodes. The port's key names any one of them. */
struct sharers {
	struct strs ids;
	struct str holder;
};

static bool has_in_host_mode(const struct service_endpoint *s, const struct endpoint_port *p)
{
	for (const struct endpoint_port *q = s->ports.v; q < s->ports.v + s->ports.n; q++)
		if (!port_is_ingress(&q->asked) && q->number == p->number &&
		    str_eq(q->asked.protocol, p->asked.protocol))
			return true;
	return false;
}

static struct record_scan scan_endpoints(struct command_env *c, struct str account, struct err *e)
{
	return scan_readable(c, key_prefix(c->a, KEY_ENDPOINT, account),
	                     service_endpoint_brief_fields, e);
}

/* Without a `port`, the sharers of any port of `own`. */
static struct sharers sharers_of(struct command_env *c, const struct service_endpoint *own,
                                 const struct endpoint_port *port)
{
	auto_scan s = scan_endpoints(c, own->account, NULL);
	struct service_endpoint other;
	struct sharers all = { 0 };

	while (SCAN_NEXT(&s, &other)) {
		bool shares = port && has_in_host_mode(&other, port);

		for (size_t i = 0; !port && i < other.ports.n; i++)
			shares |= !port_is_ingress(&other.ports.v[i].asked) &&
			          has_in_host_mode(own, &other.ports.v[i]);
		if (!shares || str_eq(other.name, own->name))
			continue;
		other.account = own->account;
		all.holder = service_holder(c->a, &other);
		strs_add(c->a, &all.ids, arena_str(c->a, s.name));
	}
	return all;
}

static int task_nodes_add(struct command_env *c, struct str account, struct strs services,
                          struct strs *nodes, struct err *e)
{
	for (size_t i = 0; i < services.n; i++) {
		struct str prefix = key_prefix(c->a, KEY_TASK, account, services.v[i]);
		auto_scan s = scan_all(c, prefix, task_fields, e);
		struct task t;

		while (SCAN_NEXT(&s, &t))
			if (t.container.n && !task_has_ended(&t))
				strs_add(c->a, nodes, arena_str(c->a, t.node));
		if (s.rc)
			return -1;
	}
	return 0;
}

int service_ports_taken_on(struct command_env *c, struct str account, struct str service,
                           struct strs *nodes, struct err *e)
{
	struct service_endpoint own = { .account = account };

	if (txn_get(c->t, c->a, service_endpoint_key(c->a, account, service),
	            service_endpoint_brief_fields, &own, e) < 0)
		return -1;
	if (!service_endpoint_ports(c->a, &own, true).n)
		return 0;
	return task_nodes_add(c, account, sharers_of(c, &own, NULL).ids, nodes, e);
}

/* A new port opens at once at the tasks that run. */
static int sharing_check(struct command_env *c, const struct service *s,
                         const struct service_endpoint *now, const struct endpoint_port *p,
                         struct err *e)
{
	struct strs theirs = { 0 }, ours = { 0 };
	struct str id = s->id;

	if (task_nodes_add(c, s->account, sharers_of(c, now, p).ids, &theirs, e) ||
	    (theirs.n && task_nodes_add(c, s->account, (struct strs){ &id, 1 }, &ours, e)))
		return -1;
	for (size_t i = 0; i < ours.n; i++)
		if (strs_has(&theirs, ours.v[i]))
			return err_set(
				e, EBUSY,
				"port %lld/%.*s is already in use on a node of this service; "
				"first keep the two services apart with constraints",
				(long long)p->number, STR_ARG(p->asked.protocol));
	return 0;
}

/* --- numbers --- */

/* A key of the service's own does not count, unless it shares that. */
static bool is_taken(struct command_env *c, const struct service_endpoint *was,
                     const struct service_endpoint *now, const struct endpoint_port *p)
{
	struct strs holders = { 0 };

	if (is_among(now, p, true) || is_among(now, p, false))
		return true;
	if (!port_is_on_nodes(now, p))
		return false;
	if (is_among(was, p, true))
		return port_is_ingress(&p->asked) && has_in_host_mode(was, p) &&
		       sharers_of(c, now, p).ids.n;
	if (!port_is_ingress(&p->asked) && p->asked.published && sharers_of(c, now, p).ids.n)
		return false;
	return txn_keys(c->t, c->a,
	                arena_printf(c->a, KEY_PORT "/%.*s/%lld/", STR_ARG(p->asked.protocol),
	                             (long long)p->number),
	                1, &holders, NULL) ||
	       holders.n;
}

/* It keeps the number that it has. On a pool address a new one is the task's, if that is free. */
static int number_choose(struct command_env *c, const struct service_endpoint *was,
                         const struct service_endpoint *now, struct endpoint_port *p, struct err *e)
{
	for (const struct endpoint_port *q = was->ports.v; q < was->ports.v + was->ports.n; q++) {
		p->number = q->number;
		if (!q->asked.published && q->asked.target == p->asked.target &&
		    str_eq(q->asked.protocol, p->asked.protocol) && !is_taken(c, was, now, p))
			return 0;
	}
	p->number = p->asked.target;
	if (!port_is_on_nodes(now, p) && !is_taken(c, was, now, p))
		return 0;
	for (p->number = CHOSEN_FIRST; p->number <= CHOSEN_LAST; p->number++)
		if (!is_taken(c, was, now, p))
			return 0;
	return err_set(e, EBUSY, "all ports from %d to %d are in use; name one to publish",
	               CHOSEN_FIRST, CHOSEN_LAST);
}

static int64_t former_target(const struct service *s, const struct service_port *p)
{
	const struct service_ports *before = &s->previous.ports;

	for (size_t i = 0; p->published && i < before->n; i++)
		if (before->v[i].published == p->published &&
		    str_eq(before->v[i].protocol, p->protocol))
			return before->v[i].target;
	return p->target;
}

/* Another project that wants the port may be the same application in a renamed folder. */
static const char *project_describe(struct arena *a, struct str holder,
                                    const struct service_spec *asking)
{
	if (!holder.n)
		return "";
	if (!service_project(asking).n || str_eq(service_project(asking), holder))
		return arena_printf(a, " of project %.*s", STR_ARG(holder)).p;
	return arena_printf(a, " of project %.*s (if that is this application, use `-p %.*s`)",
	                    STR_ARG(holder), STR_ARG(holder))
	        .p;
}

/* Names only a service of the same account. */
static const char *holder_describe(struct command_env *c, const struct service *s,
                                   const struct service_port *p)
{
	struct err unknown;
	auto_scan all = scan_readable(c, key_prefix(c->a, KEY_SERVICE, s->account), service_fields,
	                              &unknown);
	struct service other;

	while (SCAN_NEXT(&all, &other)) {
		struct str project = service_project(&other.spec);

		for (size_t i = 0; i < other.spec.ports.n && !str_eq(other.id, s->id); i++)
			if (other.spec.ports.v[i].published == p->published &&
			    str_eq(other.spec.ports.v[i].protocol, p->protocol))
				return arena_printf(c->a, " by service %.*s%s",
				                    STR_ARG(other.spec.name),
				                    project_describe(c->a, project, &s->spec))
				        .p;
	}
	return "";
}

static int numbers_give(struct command_env *c, const struct service *s,
                        const struct service_endpoint *was, struct service_endpoint *now,
                        struct err *e)
{
	const struct service_ports *asked = &s->spec.ports;

	now->ports.v = arena_new_n(c->a, struct endpoint_port, asked->n);
	now->ports.n = asked->n;
	for (size_t i = 0; i < asked->n; i++)
		now->ports.v[i] = (struct endpoint_port){ asked->v[i], asked->v[i].published,
			                                  former_target(s, &asked->v[i]) };
	for (struct endpoint_port *p = now->ports.v; p < now->ports.v + asked->n; p++) {
		if (!p->asked.published && number_choose(c, was, now, p, e))
			return -1;
		if (port_is_on_nodes(now, p) &&
		    (door_port_check(c, p->asked.protocol, p->number, e) ||
		     drbd_port_check(c, p->asked.protocol, p->number, e)))
			return -1;
		if (is_taken(c, was, now, p))
			return err_set(
				e, EBUSY,
				"port %lld/%.*s is already in use%s; choose another, or ask for an "
				"address pool (triton network add)",
				(long long)p->number, STR_ARG(p->asked.protocol),
				holder_describe(c, s, &p->asked));
		if (!port_is_ingress(&p->asked) && !has_in_host_mode(was, p) &&
		    sharing_check(c, s, now, p, e))
			return -1;
	}
	return 0;
}

static int share_check(struct command_env *c, const struct service_endpoint *was,
                       const struct service_endpoint *now, size_t published, struct err *e)
{
	struct port_share share = { CHOSEN_FIRST, CHOSEN_LAST, SIZE_MAX };
	auto_map wanted = { 0 }; /* by protocol */
	struct account owner = { 0 };

	for (const struct endpoint_port *p = now->ports.v; p < now->ports.v + now->ports.n; p++)
		if (p->number >= share.first && p->number <= share.last &&
		    port_is_on_nodes(now, p) && !is_among(was, p, true))
			map_count_set(&wanted, p->asked.protocol,
			              map_count(&wanted, p->asked.protocol) + 1);
	for (struct map_entry it = { 0 }; map_next_entry(&wanted, &it);)
		if (port_share_lower(c, &share, it.key, map_count(&wanted, it.key), e))
			return -1;
	if (account_get(c, now->account, &owner, e) < 0)
		return -1;
	return owner.operator_ ? 0 : port_share_check(&share, now->account, published, e);
}

/* Each port takes entries in the kernel of every node. */
static int limit_check(struct command_env *c, const struct service_endpoint *was,
                       const struct service_endpoint *now, struct err *e)
{
	auto_scan s = scan_endpoints(c, now->account, e);
	size_t count = now->ports.n - was->ports.n;
	struct service_endpoint each;

	if (now->ports.n <= was->ports.n)
		return 0;
	while (SCAN_NEXT(&s, &each))
		count += each.ports.n;
	if (s.rc || count <= PORTS_ACCOUNT)
		return s.rc ?: share_check(c, was, now, count, e);
	return err_set(e, EBUSY, "the services of account %.*s would publish %zu ports, at most %d",
	               STR_ARG(now->account), count, PORTS_ACCOUNT);
}

static int keys_follow(struct command_env *c, const struct service_endpoint *was,
                       const struct service_endpoint *now, struct err *e)
{
	for (const struct endpoint_port *p = was->ports.v; p < was->ports.v + was->ports.n; p++) {
		struct str heir;

		if (!port_is_on_nodes(was, p) || is_among(now, p, true))
			continue;
		heir = sharers_of(c, was, p).holder;
		if (heir.n ? txn_put_raw(c->t, port_key(c, p), heir, e)
		           : txn_del(c->t, port_key(c, p), e))
			return -1;
	}
	for (const struct endpoint_port *p = now->ports.v; p < now->ports.v + now->ports.n; p++)
		if (port_is_on_nodes(now, p) && !is_among(was, p, true) &&
		    (port_check_listeners(c, p->asked.protocol, p->number, e) ||
		     port_check_tenant(c, now->account, p->asked.protocol, p->number, e) ||
		     txn_put_raw(c->t, port_key(c, p), service_holder(c->a, now), e)))
			return -1;
	return 0;
}

int service_ports_claim(struct command_env *c, const struct service *s,
                        const struct pairs *container_labels, const struct service_endpoint *was,
                        struct service_endpoint *now, struct err *e)
{
	struct own_address own = { 0 };

	if (own_wanted(c, s, container_labels, was, &own, e) || own_claim(c, own, now, e) ||
	    entry_check(c, s, now, e) || numbers_give(c, s, was, now, e) ||
	    limit_check(c, was, now, e))
		return -1;
	return keys_follow(c, was, now, e);
}

int service_ports_release(struct command_env *c, const struct service_endpoint *was, struct err *e)
{
	return own_release(c, was, e) ?: keys_follow(c, was, &(struct service_endpoint){ 0 }, e);
}
