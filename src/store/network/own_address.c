/* Which container gets which address of a pool, and which ports are open there. */
#include "store/network/pool.h"

#include "base/map_values.h"
#include "model/service/service_endpoint.h"
#include "sched/limits.h"
#include "store/books.h"
#include "store/network/address_use.h"
#include "store/service/service.h"

#include <errno.h>

static struct str text_of(struct command_env *c, struct ip ip)
{
	char text[IP_TEXT_MAX];

	return arena_str(c->a, ip_format(ip, text));
}

static struct str holder_key(struct command_env *c, const struct pool *p, struct str ip)
{
	return key_make(c->a, KEY_ADDRESS, p->id, ip);
}

/* Below it, for each released address: the identity_of() its last holder. */
static struct str last_holders(struct command_env *c, const struct pool *p)
{
	return key_prefix(c->a, KEY_ADDRESS_REST, p->id, STR("last"));
}

static struct str last_key(struct command_env *c, const struct pool *p, struct str ip)
{
	return key_make(c->a, KEY_ADDRESS_REST, p->id, STR("last"), ip);
}

/* An updater removes a container, and makes it again under its name. */
static struct str identity_of(struct command_env *c, const struct container *ct)
{
	struct str identity = service_identity(c->a, ct);

	return identity.n ? identity : key_make(c->a, KEY_CONTAINER_NAME, ct->account, ct->name);
}

static int hold(struct command_env *c, const struct pool *p, struct str ip, struct str id,
                struct err *e)
{
	if (txn_del(c->t, last_key(c, p, ip), e))
		return -1;
	return address_holder_set(c, p, ip, id, e);
}

static bool is_foreign(struct command_env *c, const struct pool *p, struct str ip)
{
	return txn_has(c->t, key_make(c->a, KEY_FOREIGN_ADDRESS, p->id, ip));
}

int own_address_holder(struct command_env *c, const struct pool *p, struct str ip,
                       struct container *out, struct err *e)
{
	struct str id, account;
	int found = txn_get_raw(c->t, holder_key(c, p, ip), &id, e);

	if (found == 1 && str_starts(id, STR(SERVICE_HOLDER)))
		return 1;
	if (found == 1)
		found = txn_get_raw(c->t, key_make(c->a, KEY_CONTAINER_OWNER, id), &account, e);
	if (found != 1)
		return found;
	return txn_get(c->t, c->a, key_make(c->a, KEY_CONTAINER, account, id), container_fields,
	               out, e);
}

static void set_address(struct command_env *c, struct container *ct, const struct pool_range r[2],
                        uint32_t index)
{
	ct->own.ip = text_of(c, ip_plus(r[0].first, index));
	ct->own.ip6 = r[1].size ? text_of(c, ip_plus(r[1].first, index)) : STR_NONE;
}

/* Round robin, so that a released address rests as long as possible. Anybody can move the cursor,
 * so the first round passes over what another account has just had. */
static int take_next(struct command_env *c, const struct pool *p, struct container *ct,
                     struct err *e)
{
	struct str cursor = key_make(c->a, KEY_ADDRESS_REST, p->id, STR("next"));
	uint64_t next = (uint64_t)number_get(c, cursor, 0);
	struct pool_range r[2];
	uint32_t foreign = 0;

	if (pool_parse(p, r, e))
		return -1;
	for (uint32_t i = 0; i < 2 * r[0].size; i++) {
		uint32_t index = (uint32_t)((next + i) % r[0].size);
		bool first_round = i < r[0].size;
		struct str ip = text_of(c, ip_plus(r[0].first, index));

		if (txn_has(c->t, holder_key(c, p, ip)))
			continue;
		if (is_foreign(c, p, ip)) {
			foreign += first_round;
			continue;
		}
		if (first_round && address_rests(c, ip, ct->account))
			continue;
		set_address(c, ct, r, index);
		return number_put(c, cursor, index + 1, e) ?: hold(c, p, ip, ct->id, e);
	}
	return err_set(e, ENOSPC,
	               "address pool %.*s is exhausted: of %u addresses, containers (stopped ones "
	               "included) have %u and other machines %u; remove a container, or publish "
	               "on the nodes with the label " LABEL_POOL "=none",
	               STR_ARG(p->name), r[0].size, r[0].size - foreign, foreign);
}

/* The address that was last released under this identity; else "". */
static int find_released(struct command_env *c, const struct pool *p, struct str identity,
                         struct str *ip, struct err *e)
{
	auto_scan released = scan_keys(c->t, last_holders(c, p), e);

	*ip = STR("");
	while (!ip->n && scan_keys_next(&released))
		if (str_eq(released.val, identity))
			*ip = arena_str(c->a, released.name);
	return released.rc;
}

int pool_address_take(struct command_env *c, const struct pool *p, struct str account,
                      struct str holder, struct str *ip, struct err *e)
{
	struct container ct = { .id = holder, .account = account };
	struct pool_range r[2];
	struct ip former;
	int rc;

	if (pool_parse(p, r, e) || find_released(c, p, holder, ip, e))
		return -1;
	if (ip_parse(*ip, &former) && pool_range_index(&r[0], former) >= 0 &&
	    !txn_has(c->t, holder_key(c, p, *ip)) && !is_foreign(c, p, *ip) &&
	    !address_rests(c, *ip, account))
		return hold(c, p, *ip, holder, e);
	rc = take_next(c, p, &ct, e);
	*ip = ct.own.ip;
	return rc;
}

int pool_address_give_back(struct command_env *c, const struct pool *p, struct str ip,
                           struct str identity, struct err *e)
{
	return txn_put_raw(c->t, last_key(c, p, ip), identity, e)
	               ?: address_holder_set(c, p, ip, STR_NONE, e);
}

/* The address of the container that `ct` replaces, whether that still exists or not; else "". */
static int find_former(struct command_env *c, const struct pool *p, const struct container *ct,
                       struct str *ip, struct err *e)
{
	struct service_copies copies;

	*ip = STR("");
	if (service_copies(c, ct, &copies, e))
		return -1;
	for (size_t i = 0; i < copies.n; i++)
		if (copies.v[i].same_number && str_eq(copies.v[i].own.pool, p->name)) {
			*ip = copies.v[i].own.ip;
			return 0;
		}
	return find_released(c, p, identity_of(c, ct), ip, e);
}

/* A recreated Compose container shares the address of the one that it replaces, which holds it
 * until it is removed or the new one starts. */
static int take_former_or_next(struct command_env *c, const struct pool *p, struct container *ct,
                               struct err *e)
{
	struct container holder = { 0 };
	struct pool_range r[2];
	struct ip parsed = { 0 };
	struct str ip;
	int64_t index;
	int held;

	if (pool_parse(p, r, e) || find_former(c, p, ct, &ip, e))
		return -1;
	index = ip_parse(ip, &parsed) ? pool_range_index(&r[0], parsed) : -1;
	if (index < 0 || is_foreign(c, p, ip))
		return take_next(c, p, ct, e);
	held = own_address_holder(c, p, ip, &holder, e);
	if (held < 0)
		return -1;
	if (held && !str_eq(identity_of(c, &holder), identity_of(c, ct)))
		return take_next(c, p, ct, e);
	set_address(c, ct, r, (uint32_t)index);
	return held ? 0 : hold(c, p, ip, ct->id, e);
}

/* Another container with the same number in its service and the same address; else "". */
static int find_sharer(struct command_env *c, const struct container *ct, struct str *id,
                       struct err *e)
{
	struct service_copies copies;

	*id = STR("");
	if (service_copies(c, ct, &copies, e))
		return -1;
	for (size_t i = 0; i < copies.n && !id->n; i++)
		if (copies.v[i].same_number && str_eq(copies.v[i].own.ip, ct->own.ip))
			*id = copies.v[i].id;
	return 0;
}

/* A shared address counts once, so a container that leaves it for another takes one more. */
static int check_limit_on_leaving(struct command_env *c, const struct container *ct, struct err *e)
{
	struct limits before, after;
	struct account account = { 0 };
	struct str sharer;

	if (find_sharer(c, ct, &sharer, e) || account_get(c, ct->account, &account, e) < 0)
		return -1;
	if (!sharer.n || !account.limits.addresses)
		return 0;
	if (books_read(c->t, ct->account, &before, e))
		return -1;
	after = before;
	after.addresses++;
	return limits_check(&account, &before, &after, e);
}

/* Compose creates a replacement before it stops the old container, so within one account the
 * start decides who has the address. */
static int take_named(struct command_env *c, const struct pool *p, const struct container *ct,
                      bool starting, struct err *e)
{
	struct container holder = { 0 };
	int held = own_address_holder(c, p, ct->own.ip, &holder, e);
	bool ours = str_eq(holder.account, ct->account);

	if (held < 0)
		return -1;
	if (str_eq(holder.id, ct->id) || (ours && !starting))
		return 0;
	if (held && (!ours || holder.want == WANT_RUNNING || container_is_running(&holder)))
		return err_set(
			e, EBUSY,
			"address %.*s is already in use by %s%.*s; leave it out of -p to get "
			"a free one",
			STR_ARG(ct->own.ip), ours ? "container " : "another account or a service",
			STR_ARG(ours ? holder.name : STR("")));
	if (!held && address_rest_check(c, ct->own.ip, ct->account, e))
		return -1;
	return hold(c, p, ct->own.ip, ct->id, e);
}

/* -p ADDRESS:80:80 with an address of `p` names it, and becomes a port of that family. */
static int find_named(struct command_env *c, const struct pool *p, struct container *ct,
                      struct err *e)
{
	struct pool_range r[2];

	if (pool_parse(p, r, e))
		return -1;
	for (struct published_port *port = ct->ports.v; port < ct->ports.v + ct->ports.n; port++) {
		struct str earlier = ct->own.ip;
		struct ip ip = { 0 };
		int64_t index = ip_parse(port->host_ip, &ip)
		                        ? pool_range_index(&r[ip.family == 6], ip)
		                        : -1;

		if (index < 0)
			continue;
		set_address(c, ct, r, (uint32_t)index);
		if (earlier.n && !str_eq(earlier, ct->own.ip))
			return err_set(e, EINVAL,
			               "-p names both %.*s and %.*s, but a container has "
			               "one address of its own",
			               STR_ARG(earlier), STR_ARG(port->host_ip));
		ct->own.pool = p->name;
		ct->own.named = true;
		port->for_docker_host = false;
		port->v4_only = ip.family == 4;
		port->host_ip = ip.family == 4 ? STR_NONE : STR("::");
	}
	return 0;
}

static bool belongs_on(const struct pool *p, const struct published_port *port)
{
	return !port->for_docker_host &&
	       (!port->host_ip.n || (p->range6.n && str_is(port->host_ip, "::")));
}

/* Sets ct->own.pool, unless the container gets no address. */
static int choose_pool(struct command_env *c, const struct pools *all, struct container *ct,
                       struct err *e)
{
	const struct str *label = pairs_get(&ct->config.labels, STR(LABEL_POOL));
	const struct pool *usual = pool_default(all, ct->account);

	for (size_t i = 0; i < all->n; i++)
		if (find_named(c, &all->v[i], ct, e))
			return -1;
	if (label && label->n) {
		if (ct->own.named && !str_eq(*label, ct->own.pool))
			return err_set(e, EINVAL,
			               "address %.*s is not in the pool that the label " LABEL_POOL
			               " names",
			               STR_ARG(ct->own.ip));
		ct->own.pool = str_is(*label, "none") ? STR_NONE : *label;
		for (size_t i = 0; i < ct->ports.n; i++) /* the label says where they belong */
			ct->ports.v[i].for_docker_host = false;
		return 0;
	}
	if (usual && ct->is_system && container_gateway(ct))
		ct->own.pool = usual->name;
	for (size_t i = 0; usual && !ct->own.pool.n && i < ct->ports.n; i++)
		if (belongs_on(usual, &ct->ports.v[i]) && container_gateway(ct))
			ct->own.pool = usual->name;
	return 0;
}

/* `used` maps protocol and number to the container's port. False if that is another one. */
static bool claim_port(struct map *used, struct published_port *port, int64_t number)
{
	int64_t id = str_is(port->proto, "udp") ? -number : number;
	size_t target = map_count(used, str_make(&id, sizeof id));

	if (target && target != (size_t)port->container_port)
		return false;
	map_count_set(used, str_make(&id, sizeof id), (size_t)port->container_port);
	port->host_port = number;
	port->ephemeral = false;
	port->first = port->last = 0;
	return port->own = true;
}

/* Where the client leaves the choice, it is the container's port or the next that is free. */
static int open_port(struct map *used, struct published_port *port, struct err *e)
{
	int64_t first = port->first ? port->first : port->container_port;
	int64_t last = port->first && port->last < UINT16_MAX ? port->last : UINT16_MAX;

	if (port->host_port)
		first = last = port->host_port;
	for (int64_t number = first; number > 0 && number <= last && number <= UINT16_MAX; number++)
		if (claim_port(used, port, number))
			return 0;
	return err_set(e, EINVAL, "port %lld is published for two different ports of the container",
	               (long long)first);
}

static int open_ports(const struct pool *p, struct container *ct, struct err *e)
{
	auto_map used = { 0 };
	int rc = 0;

	for (int round = 0; round < 3; round++) /* named ports, ranges, the rest */
		for (struct published_port *port = ct->ports.v;
		     rc == 0 && port < ct->ports.v + ct->ports.n; port++)
			if (belongs_on(p, port) && round == (port->host_port ? 0
			                                     : port->first   ? 1
			                                                     : 2))
				rc = open_port(&used, port, e);
	return rc;
}

int own_address_assign(struct command_env *c, struct container *ct, struct err *e)
{
	struct pool p = { 0 };
	struct pools all;

	ct->own = (struct own_address){ 0 };
	for (size_t i = 0; i < ct->ports.n; i++)
		ct->ports.v[i].own = false;
	if (!ct->endpoints.n || pairs_get(&ct->config.labels, STR(LABEL_BUILD)))
		return 0;
	if (pools_load(c, &all, e) || (all.n && choose_pool(c, &all, ct, e)))
		return -1;
	if (!ct->own.pool.n)
		return 0;
	if (pool_load(c, ct->own.pool, &p, e) && e->code != ENOENT)
		return -1;
	if (!p.id.n || !pool_admits(&p, ct->account))
		return err_set(e, EINVAL, "account %.*s has no address pool %.*s; ask an operator",
		               STR_ARG(ct->account), STR_ARG(str_head(ct->own.pool, 64)));
	ct->own.pool = p.name;
	if (open_ports(&p, ct, e))
		return -1;
	return ct->own.named ? take_named(c, &p, ct, false, e) : take_former_or_next(c, &p, ct, e);
}

/* Its clients would be looked for on that network, not behind the gateway. */
static int check_subnets(const struct container *ct, struct err *e)
{
	for (size_t i = 0; i < ct->endpoints.n; i++) {
		const struct endpoint_settings *ep = &ct->endpoints.v[i];
		struct cidr subnet = { .bits = (uint8_t)ep->prefix_len };
		struct ip own;

		if (ip_parse(ct->own.ip, &own) && ip_parse(ep->ip, &subnet.ip) &&
		    cidr_has(cidr_network(subnet), own))
			return err_set(
				e, EBUSY,
				"network %.*s overlaps address pool %.*s; use a network with "
				"another --subnet",
				STR_ARG(ep->network), STR_ARG(ct->own.pool));
	}
	return 0;
}

int own_address_start(struct command_env *c, struct container *ct, struct err *e)
{
	struct pool p = { 0 };

	if (!ct->own.pool.n)
		return 0;
	if (pool_load(c, ct->own.pool, &p, e) || check_subnets(ct, e))
		return -1;
	ct->own.epoch = c->revision;
	if (ct->own.named)
		return take_named(c, &p, ct, true, e);
	if (!is_foreign(c, &p, ct->own.ip) && take_named(c, &p, ct, true, &(struct err){ 0 }) == 0)
		return 0;
	if (check_limit_on_leaving(c, ct, e) || own_address_release(c, ct, e) ||
	    txn_del(c->t, last_key(c, &p, ct->own.ip), e))
		return -1;
	return take_next(c, &p, ct, e);
}

int own_address_release(struct command_env *c, const struct container *ct, struct err *e)
{
	struct pool p = { 0 };
	struct str id = STR_NONE, sharer;

	if (!ct->own.pool.n)
		return 0;
	if (pool_load(c, ct->own.pool, &p, e) ||
	    txn_get_raw(c->t, holder_key(c, &p, ct->own.ip), &id, e) < 0)
		return -1;
	if (!str_eq(id, ct->id))
		return 0;
	if (find_sharer(c, ct, &sharer, e))
		return -1;
	if (sharer.n)
		return hold(c, &p, ct->own.ip, sharer, e);
	return pool_address_give_back(c, &p, ct->own.ip, identity_of(c, ct), e);
}
