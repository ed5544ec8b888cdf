/* Decisions that must be unique: ids, names, uid ranges, ports. Each leaves a key behind, so a second
 * holder is impossible. */
#include "store/service/backend.h"
#include "store/cmd.h"
#include "base/ip.h"
#include "base/map_values.h"
#include "os/ns.h"
#include "store/volume/drbd_volume.h"
#include "store/network/pool.h"
#include "store/network/ports.h"

#include <errno.h>
#include <stdio.h>

#define SLOTS_MAX        (int)((NS_RING_FIRST - UID_BASE) / UID_RANGE) /* 32,752 */
#define EPHEMERAL_FIRST  32768
#define EPHEMERAL_LAST   60999
#define PORTS_FEW        16                           /* of a container; with no more it is not asked what its account has */
#define PORTS_ACCOUNT    4096                         /* there are 65,535 for everybody, on all nodes */

/* --- ids and names --- */

static struct str hex(struct command_env *c, size_t digits)
{
	char *p = arena_alloc(c->a, digits + 1);
	uint64_t r = 0;

	for (size_t i = 0; i < digits; i++, r >>= 4) {
		if (i % 16 == 0)
			r = c->random(c->random_ctx);
		p[i] = "0123456789abcdef"[r & 15];
	}
	return str_make(p, digits);
}

struct str alloc_id(struct command_env *c)
{
	struct str id = hex(c, 64);

	/* Docker never makes an id whose short form is a number: it could be taken for something else. */
	*(char *)id.p = "abcdef"[c->random(c->random_ctx) % 6];
	return id;
}

struct str alloc_uuid(struct command_env *c)
{
	struct str h = hex(c, 32);

	/* Version 4, variant 1 (RFC 9562 section 5.4). */
	return arena_printf(c->a, "%.8s-%.4s-4%.3s-%c%.3s-%.12s", h.p, h.p + 8, h.p + 13, "89ab"[h.p[16] & 3], h.p + 17, h.p + 20);
}

static const char *const adjectives[] = {
	"amber", "ancient", "autumn", "bold", "brave", "bright", "brisk", "calm", "candid", "clever", "cosmic", "crimson",
	"curious", "deft", "eager", "early", "fair", "fancy", "fleet", "fluent", "frosty", "gentle", "glad", "golden", "grand",
	"happy", "hardy", "hidden", "honest", "humble", "ivory", "jolly", "keen", "kind", "lively", "loyal", "lucid", "lucky",
	"mellow", "merry", "mighty", "misty", "modest", "neat", "nimble", "noble", "patient", "placid", "polite", "proud",
	"quick", "quiet", "rapid", "ready", "rustic", "serene", "sharp", "silent", "silver", "sunny", "swift", "tidy", "vivid",
	"witty",
};
static const char *const nouns[] = {
	"anchor", "badger", "beacon", "birch", "bison", "brook", "canyon", "cedar", "cliff", "comet", "coral", "cove", "crane",
	"dune", "eagle", "ember", "falcon", "fern", "fjord", "forest", "fox", "glacier", "grove", "harbor", "hawk", "heron",
	"island", "juniper", "kelp", "lagoon", "lake", "lark", "lynx", "maple", "marlin", "meadow", "mesa", "moon", "moss",
	"narwhal", "oak", "orca", "otter", "owl", "pebble", "pine", "prairie", "quartz", "rapids", "raven", "reef", "ridge",
	"river", "robin", "sail", "shore", "sparrow", "spruce", "stone", "summit", "tern", "tide", "valley", "willow",
};

int alloc_name(struct command_env *c, struct str account, struct str *out, struct err *e)
{
	const size_t na = sizeof(adjectives) / sizeof(adjectives[0]), nn = sizeof(nouns) / sizeof(nouns[0]);

	for (int i = 0; i < 64; i++) {
		uint64_t r = c->random(c->random_ctx);

		*out = arena_printf(c->a, "%s_%s", adjectives[r % na], nouns[(r >> 16) % nn]);
		if (i >= 8)                           /* many taken: a number makes it unlikely to meet another */
			*out = arena_printf(c->a, "%.*s%u", STR_ARG(*out), (unsigned)(r >> 32) % 1000000);
		if (!txn_has(c->t, key_make(c->a, "n", account, *out, STR_NONE)))
			return 0;
	}
	return err_set(e, EBUSY, "no free name was found");
}

/* --- uid ranges --- */

static struct str slot_key(struct command_env *c, struct str node, int64_t slot)
{
	return arena_printf(c->a, "u/%.*s/%010lld", STR_ARG(node), (long long)slot);
}

int alloc_slot(struct command_env *c, struct str node, struct str id, int64_t *slot, struct err *e)
{
	struct cluster cl = { 0 };

	if (cluster_load(c, &cl, e))
		return -1;
	for (int64_t i = 0; i < SLOTS_MAX; i++) {
		*slot = (cl.next_uid_slot + i) % SLOTS_MAX;
		if (txn_has(c->t, slot_key(c, node, *slot)))
			continue;
		cl.next_uid_slot = (*slot + 1) % SLOTS_MAX;
		return cluster_save(c, &cl, e) || txn_put_raw(c->t, slot_key(c, node, *slot), id, e) ? -1 : 0;
	}
	return err_set(e, EBUSY, "all %d ranges of user ids of the node are in use", SLOTS_MAX);
}

int free_slot(struct command_env *c, const struct container *ct, struct err *e)
{
	struct str holder, key = slot_key(c, ct->node, ct->uid_slot);
	int rc = txn_get_raw(c->t, key, &holder, e);

	return rc == 1 && str_eq(holder, ct->id) ? txn_del(c->t, key, e) : rc < 0 ? -1 : 0;
}

/* --- published ports --- */

static bool any_address(struct str ip)
{
	return ip.n == 0 || str_is(ip, "0.0.0.0");
}

/* "0.0.0.0" is every address of both families, "::" every IPv6 one. */
static bool meet(struct str a, struct str b)
{
	if (str_eq(a, b) || str_is(a, "0.0.0.0") || str_is(b, "0.0.0.0"))
		return true;
	return (str_is(a, "::") && str_find(b, ':') >= 0) || (str_is(b, "::") && str_find(a, ':') >= 0);
}

/* A port on one address and the same port on every address exclude each other. */
static bool port_taken(struct command_env *c, const struct published_port *p, struct str id)
{
	struct str prefix = arena_printf(c->a, "P/%.*s/%lld/", STR_ARG(p->proto), (long long)p->host_port);
	struct str mine = any_address(p->host_ip) ? STR("0.0.0.0") : p->host_ip;
	auto_scan s = scan_keys(c->t, prefix, NULL);

	if (door_port_check(c, p->proto, p->host_port, NULL) || drbd_port_check(c, p->proto, p->host_port, NULL))
		return true;
	while (scan_keys_next(&s))
		if (!str_eq(s.val, id) ? meet(s.name, mine) : str_eq(s.name, mine))
			return true;
	return s.rc != 0;
}

int port_check_free(struct command_env *c, const struct published_port *p, struct err *e)
{
	struct pools pools = { 0 };

	if (pools_load(c, &pools, e))
		return -1;
	if (!p->host_ip.n && pool_default(&pools, c->account)) /* it gets an address of its own */
		return 0;
	if (door_port_check(c, p->proto, p->host_port, e) || drbd_port_check(c, p->proto, p->host_port, e) ||
	    port_check_tenant(c, c->account, p->proto, p->host_port, e))
		return -1;
	if (port_taken(c, p, STR_NONE))
		return err_set(e, EBUSY, "the port %lld/%.*s is taken here; publish another", (long long)p->host_port, STR_ARG(p->proto));
	return 0;
}

/* Of the range that the client gave: the lowest that is free, as Docker. */
static int pick_from(struct command_env *c, struct published_port *p, struct str id, struct err *e)
{
	for (p->host_port = p->first; p->host_port <= p->last; p->host_port++)
		if (!port_taken(c, p, id) && port_check_tenant(c, c->account, p->proto, p->host_port, &(struct err){ 0 }) == 0)
			return 0;
	p->host_port = 0;
	return err_set(e, EBUSY, "all ports from %lld to %lld are allocated: port is already allocated", (long long)p->first, (long long)p->last);
}

static int pick_port(struct command_env *c, struct published_port *p, struct str id, struct err *e)
{
	const int64_t n = EPHEMERAL_LAST - EPHEMERAL_FIRST + 1;
	struct cluster cl = { 0 };

	if (cluster_load(c, &cl, e))
		return -1;
	for (int64_t i = 0; i < n; i++) {
		p->host_port = EPHEMERAL_FIRST + (cl.next_port + i) % n;
		if (port_taken(c, p, id))
			continue;
		cl.next_port = (p->host_port - EPHEMERAL_FIRST + 1) % n;
		return cluster_save(c, &cl, e);
	}
	return err_set(e, EBUSY, "all ports are allocated");
}

/* Adds the ports that the account's other containers publish to `n`. */
static int add_published(struct command_env *c, const struct container *but, size_t *n, struct err *e)
{
	auto_scan s = scan_containers(c, but->account, e);
	struct container ct;

	while (SCAN_NEXT(&s, &ct))
		if (!str_eq(ct.id, but->id) && (ct.want == WANT_RUNNING || container_is_running(&ct)))
			*n += ct.ports.n;
	return s.rc;
}

static int ephemeral_share(struct command_env *c, const struct container *ct, struct port_share *share, struct err *e)
{
	auto_map wanted = { 0 };                      /* by protocol */

	for (const struct published_port *p = ct->ports.v; p < ct->ports.v + ct->ports.n; p++) {
		int64_t lowest = p->first ?: p->host_port, highest = p->first ? p->last : p->host_port;

		if (!p->own && (!lowest || (highest >= share->first && lowest <= share->last)))
			map_count_set(&wanted, p->proto, map_count(&wanted, p->proto) + 1);
	}
	for (struct map_entry it = { 0 }; map_next_entry(&wanted, &it);)
		if (port_share_lower(c, share, it.key, map_count(&wanted, it.key), e))
			return -1;
	return 0;
}

/* A published port is taken on every node, from everybody. */
static int ports_left(struct command_env *c, const struct container *ct, struct err *e)
{
	struct port_share share = { EPHEMERAL_FIRST, EPHEMERAL_LAST, SIZE_MAX };
	size_t all = ct->ports.n;
	struct account a = { 0 };

	if (!all)
		return 0;
	if (txn_get(c->t, c->a, key_make(c->a, "a", ct->account, STR_NONE, STR_NONE), account_fields, &a, e) != 1 || a.operator_)
		return 0;
	if (ephemeral_share(c, ct, &share, e))
		return -1;
	if (all <= PORTS_FEW && share.most == SIZE_MAX)
		return 0;
	if (add_published(c, ct, &all, e) || port_share_check(&share, ct->account, all, e))
		return -1;
	return all <= PORTS_ACCOUNT ? 0 : err_set(e, EBUSY, "account %.*s would publish %zu ports, at most %d", STR_ARG(ct->account), all, PORTS_ACCOUNT);
}

/* Named ports are taken first, then those of a range, then any: a free choice must not take what the same request needs. */
enum port_choice { PORT_NAMED, PORT_OF_RANGE, PORT_ANY };

static enum port_choice choice_of(const struct published_port *p)
{
	return p->first ? PORT_OF_RANGE : p->ephemeral || p->host_port == 0 ? PORT_ANY : PORT_NAMED;
}

static bool is_also_on_ipv4(const struct container *ct, const struct published_port *p)
{
	for (const struct published_port *o = ct->ports.v; o < ct->ports.v + ct->ports.n; o++)
		if (o->container_port == p->container_port && str_eq(o->proto, p->proto) && str_find(o->host_ip, ':') < 0)
			return true;
	return false;
}

static int take_ports(struct command_env *c, struct container *ct, enum port_choice choice, struct err *e)
{
	for (size_t i = 0; i < ct->ports.n; i++) {
		struct published_port *p = &ct->ports.v[i];

		if (choice_of(p) != choice)
			continue;
		if (str_find(p->host_ip, ':') >= 0 && container_gateway(ct) && !container_gateway6(ct) && !is_also_on_ipv4(ct, p))
			return err_set(e, EBUSY, "-p [%.*s]:%lld cannot be published: container %.*s is on no network with IPv6 (docker network "
			               "create --ipv6)", STR_ARG(p->host_ip), (long long)p->container_port, STR_ARG(ct->name));
		if (p->own)
			continue;
		if (choice != PORT_NAMED) {
			p->ephemeral = true;
			if ((p->first ? pick_from : pick_port)(c, p, str_is(p->host_ip, "::") ? ct->id : STR_NONE, e)) /* [::] may share with 0.0.0.0 */
				return -1;
		} else if (door_port_check(c, p->proto, p->host_port, e) || drbd_port_check(c, p->proto, p->host_port, e) ||
			   port_check_tenant(c, ct->account, p->proto, p->host_port, e)) {
			return -1;
		} else if (port_taken(c, p, ct->id)) {
			return err_set(e, EBUSY, "driver failed programming external connectivity on endpoint %.*s: "
			               "Bind for %.*s:%lld failed: port is already allocated; with an address pool (triton network add) "
			               "each new container gets its own address and ports", STR_ARG(ct->name),
			               any_address(p->host_ip) ? 7 : (int)p->host_ip.n,
			               any_address(p->host_ip) ? "0.0.0.0" : p->host_ip.p, (long long)p->host_port);
		}
		if (txn_put_raw(c->t, published_key(c->a, p), ct->id, e))
			return -1;
	}
	return 0;
}

int ports_bind(struct command_env *c, struct container *ct, struct err *e)
{
	const struct endpoint_settings *gateway = container_gateway(ct);
	struct network net = { 0 };
	struct str address = STR_NONE;
	char text[IP_TEXT_MAX];
	struct ip ip;

	if (!ct->ports.n || !gateway)
		return 0;
	if (txn_get(c->t, c->a, key_make(c->a, "N", ct->account, gateway->network_id, STR_NONE), network_fields, &net, e) < 0)
		return -1;
	if (ip_parse(network_host_binding(&net), &ip))
		address = arena_str(c->a, ip_format(ip, text));
	for (struct published_port *p = ct->ports.v; p < ct->ports.v + ct->ports.n; p++) {
		if (p->v4_only || (p->host_ip.n && !p->by_network) || (p->own && (!address.n || p->by_network)))
			continue;
		p->host_ip = address;
		p->by_network = address.n;
		p->own = false;
	}
	return 0;
}

int alloc_ports(struct command_env *c, struct container *ct, struct err *e)
{
	return ports_left(c, ct, e) || take_ports(c, ct, PORT_NAMED, e) || take_ports(c, ct, PORT_OF_RANGE, e) ||
	       take_ports(c, ct, PORT_ANY, e) ? -1 : 0;
}

int replace_port(struct command_env *c, struct container *ct, int64_t busy, struct err *e)
{
	for (size_t i = 0; i < ct->ports.n; i++) {
		struct published_port *p = &ct->ports.v[i], next = *p;
		struct err none_left;

		next.first = busy + 1;
		if (!p->ephemeral || p->host_port != busy || (p->first ? pick_from : pick_port)(c, &next, STR_NONE, &none_left))
			continue;
		if (txn_del(c->t, published_key(c->a, p), e) || txn_put_raw(c->t, published_key(c->a, &next), ct->id, e))
			return -1;
		p->host_port = next.host_port;
	}
	return 0;
}

bool has_ports(struct command_env *c, const struct container *ct)
{
	for (size_t i = 0; i < ct->ports.n; i++) {
		const struct published_port *p = &ct->ports.v[i];
		struct str holder;

		if (p->own)
			continue;
		if (!p->host_port || txn_get_raw(c->t, published_key(c->a, p), &holder, NULL) != 1 || !str_eq(holder, ct->id))
			return false;
	}
	return true;
}

static int ports_give_back(struct command_env *c, struct container *ct, struct err *e)
{
	for (size_t i = 0; i < ct->ports.n; i++) {
		struct published_port *p = &ct->ports.v[i];
		struct str holder, key = published_key(c->a, p);

		if (p->host_port && txn_get_raw(c->t, key, &holder, e) == 1 && str_eq(holder, ct->id) && txn_del(c->t, key, e))
			return -1;
		if (p->ephemeral)
			p->host_port = 0;
	}
	return 0;
}

/* A suspended container starts again by itself, so nobody may take its visitors meanwhile. */
int free_ports(struct command_env *c, struct container *ct, struct err *e)
{
	return ct->suspended ? 0 : ports_give_back(c, ct, e);
}

int free_all(struct command_env *c, struct container *ct, struct err *e)
{
	for (size_t i = 0; i < ct->endpoints.n; i++)
		if (free_address(c, &ct->endpoints.v[i], ct->id, e))
			return -1;
	for (size_t i = 0; i < ct->leaving.n; i++)
		if (free_address(c, &ct->leaving.v[i], ct->id, e))
			return -1;
	return own_address_release(c, ct, e) || free_slot(c, ct, e) || ports_give_back(c, ct, e) ? -1 : 0;
}

/* --- the data center's record --- */

int cluster_load(struct command_env *c, struct cluster *out, struct err *e)
{
	int rc = txn_get(c->t, c->a, STR("m/cluster"), cluster_fields, out, e);

	return rc < 0 ? -1 : rc == 0 ? err_set(e, EAGAIN, "this data center has no state yet") : 0;
}

int cluster_save(struct command_env *c, const struct cluster *in, struct err *e)
{
	return txn_put(c->t, STR("m/cluster"), cluster_fields, in, e);
}
