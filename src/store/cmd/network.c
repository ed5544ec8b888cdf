/* Networks of an account: names, subnets, VXLAN identifiers. */
#include "base/ip.h"
#include "base/version.h"
#include "codec/rec.h"
#include "model/messages.h"
#include "store/cmd.h"
#include "store/network/default_ipv6.h"
#include "store/project/project.h"
#include "store/record.h"
#include "store/service/task.h"

#include <errno.h>

#define VNI_FIRST 1000
#define VNI_LAST  16777215                            /* 24 bits (RFC 7348) */
#define VNI_COUNT (VNI_LAST - VNI_FIRST + 1)
#define VNI_STEP  4096                                /* looked at with one walk over all networks */
#define NAME_BYTES 255
#define NETWORKS_ACCOUNT 1000                         /* each takes a namespace and an uplink of the nodes', and no package counts that */
#define SHOWN(s)  STR_ARG(str_head(s, 64))

static const struct field listed_fields[] = {
	FIELD(2,  network, name,    "name",    0),
	FIELD(5,  network, subnet,  "subnet",  0),
	FIELD(18, network, subnet6, "subnet6", 0),
	FIELD_END
};

static int network_list(struct command_env *c, struct str account, struct network **v, size_t *n, struct err *e)
{
	auto_scan s = scan_all(c, key_prefix(c->a, "N", account, STR_NONE), listed_fields, e);
	LIST_OF(struct network) all = { 0 };
	struct network one;

	while (SCAN_NEXT(&s, &one)) {
		all.v = arena_more(c->a, all.v, all.n, sizeof one);
		rec_copy(c->a, listed_fields, &all.v[all.n++], &one);
	}
	if (s.rc)
		return -1;
	*v = all.v;
	*n = all.n;
	return 0;
}

/* The name is at the beginning of a record, and no more is read: a create looks for each of its networks. */
int network_find(struct command_env *c, struct str account, struct str name, struct network *out, struct err *e)
{
	static const struct field only[] = { FIELD(2, network, name, "name", 0), FIELD_END };
	auto_scan s = scan_keys(c->t, key_prefix(c->a, "N", account, STR_NONE), e);
	struct str wish = name.n && !str_is(name, "default") ? name : STR("bridge"), key = STR_NONE;
	size_t hits = 0;

	for (bool exact = false; !exact && scan_keys_next(&s);) {
		struct network n = { 0 };

		exact = str_eq(s.name, wish) || (rec_decode_one(c->a, s.val, only, &n, NULL) == 0 && str_eq(n.name, wish));
		if (!exact && !str_starts(s.name, wish))
			continue;
		key = arena_str(c->a, s.key);
		hits = exact ? 1 : hits + 1;
	}
	if (s.rc)
		return -1;
	if (hits > 1)
		return err_set(e, EINVAL, "network %.*s is ambiguous (%zu matches found on ID prefix)", STR_ARG(name), hits);
	if (!hits)
		return err_set(e, ENOENT, "network %.*s not found", STR_ARG(str_head(name, 128)));
	return txn_get(c->t, c->a, key, network_fields, out, e) == 1 ? 0 : -1;
}

struct used_vnis { int64_t from; bool used[VNI_STEP]; };

static int vnis_mark(struct command_env *c, struct used_vnis *u, struct err *e)
{
	static const struct field only[] = { FIELD(7, network, vni, "vni", 0), FIELD_END };
	auto_scan s = scan_readable(c, STR("N/"), only, e);
	struct network n;

	while (SCAN_NEXT(&s, &n))
		if (n.vni >= u->from && n.vni < u->from + VNI_STEP)
			u->used[n.vni - u->from] = true;
	return s.rc;
}

/* One that was never given, while there are such; then the next whose network is gone, or an account that makes and removes networks
 * could use up those of everybody. `next` goes on counting. */
static int choose_vni(struct command_env *c, int64_t *next, int64_t *vni, struct err *e)
{
	if (*next < VNI_FIRST)
		*next = VNI_FIRST;
	for (int64_t end = *next + VNI_COUNT; *next < end;) {
		struct used_vnis u = { .from = VNI_FIRST + (*next - VNI_FIRST) % VNI_COUNT };

		if (*next > VNI_LAST && vnis_mark(c, &u, e))
			return -1;
		for (int i = 0; i < VNI_STEP && u.from + i <= VNI_LAST; i++) {
			++*next;
			*vni = u.from + i;
			if (!u.used[i])
				return 0;
		}
	}
	return err_set(e, EBUSY, "all VXLAN network identifiers are in use");
}

static int save(struct command_env *c, struct network *n, struct err *e)
{
	struct cluster cl = { 0 };

	if (cluster_load(c, &cl, e) || choose_vni(c, &cl.next_vni, &n->vni, e))
		return -1;
	n->created.ns = c->now_ns;
	if (cluster_save(c, &cl, e))
		return -1;
	return txn_put(c->t, key_make(c->a, "N", n->account, n->id, STR_NONE), network_fields, n, e);
}

int network_make_bridge(struct command_env *c, struct str account, struct err *e)
{
	struct network n = { .id = alloc_id(c), .name = STR("bridge"), .account = account, .driver = STR("bridge"),
		.subnet = STR("172.17.0.0/16"), .gateway = STR(BRIDGE_GATEWAY), .builtin = true, .ipv6_by_default = true };

	if (default_ipv6_decide(c, &n, e) || (n.ipv6 && network_plan6(c, &n, NULL, 0, e)))
		return -1;
	return save(c, &n, e);
}

static bool overlaps(struct str a, struct str b)
{
	uint32_t x, y;
	int lx, ly, least;

	if (!cidr4_parse(a, &x, &lx) || !cidr4_parse(b, &y, &ly))
		return false;
	least = lx < ly ? lx : ly;
	return (x ^ y) >> (32 - least) == 0;
}

static bool subnet_free(const struct network *v, size_t n, struct str subnet)
{
	for (size_t i = 0; i < n; i++)
		if (overlaps(v[i].subnet, subnet))
			return false;
	return true;
}

static bool subnet_has(struct str subnet, struct str address)
{
	struct cidr range;
	struct ip ip;

	return cidr_parse(subnet, &range) && ip_parse(address, &ip) && cidr_has(range, ip);
}

static bool hides_a_node(const struct nodes *nodes, struct str subnet)
{
	struct str host, port;

	for (const struct node *n = nodes->v; n < nodes->v + nodes->n; n++) {
		if (host_port_cut(n->address, &host, &port) && subnet_has(subnet, host))
			return true;
		for (size_t i = 0; i < n->other_ips.n; i++)
			if (subnet_has(subnet, n->other_ips.v[i]))
				return true;
	}
	return false;
}

/* 172.18.0.0/16 to 172.31.0.0/16, then 192.168.0.0/20 and on, as dockerd does. One with an address of a node would hide that
 * node's LAN. It is still the last resort, since the bridges of a Docker Engine on a node may be in all of them. */
static int choose_subnet(struct command_env *c, struct network *net, const struct network *v, size_t n, struct err *e)
{
	struct str last_resort = STR_NONE;
	struct nodes nodes = { 0 };

	if (nodes_list(c, &nodes, e))
		return -1;
	for (int i = 18; i < 48; i++) {
		net->subnet = i < 32 ? arena_printf(c->a, "172.%d.0.0/16", i) : arena_printf(c->a, "192.168.%d.0/20", (i - 32) * 16);
		if (!subnet_free(v, n, net->subnet))
			continue;
		if (!hides_a_node(&nodes, net->subnet))
			return 0;
		if (!last_resort.n)
			last_resort = net->subnet;
	}
	net->subnet = last_resort;
	if (last_resort.n)
		return 0;
	for (int i = 0; i < 1024; i++) {              /* each project has a network, so it goes on in 10.208.0.0/12 */
		net->subnet = arena_printf(c->a, "10.%d.%d.0/22", 208 + i / 64, i % 64 * 4);
		if (subnet_free(v, n, net->subnet) && !hides_a_node(&nodes, net->subnet))
			return 0;
	}
	return err_set(e, EINVAL, "could not find an available, non-overlapping IPv4 address pool among the defaults to assign "
	               "to the network");
}

static bool inside(struct str address, struct str subnet)     /* as an address for a host */
{
	uint32_t base, ip;
	int len;

	return cidr4_parse(subnet, &base, &len) && ip4_parse(address, &ip) && ip > base && ip - base < UINT32_MAX >> len;
}

static int check_range(const struct network *net, struct err *e)
{
	uint32_t base, from;
	int len, range;

	if (!net->ip_range.n)
		return 0;
	if (!cidr4_parse(net->subnet, &base, &len) || !cidr4_split(net->ip_range, &from, &range) || range < len || (from ^ base) >> (32 - len))
		return err_set(e, EINVAL, "invalid network config:\ninvalid ip-range %.*s: it is not in the subnet %.*s", SHOWN(net->ip_range),
		               STR_ARG(net->subnet));
	if (range < 32 && from & (UINT32_MAX >> range))
		return err_set(e, EINVAL, "invalid network config:\ninvalid ip-range %.*s: it has host bits set", SHOWN(net->ip_range));
	return 0;
}

static int check_subnet(struct command_env *c, struct network *net, const struct network *v, size_t n, struct err *e)
{
	uint32_t base;
	int len;

	if (!cidr4_parse(net->subnet, &base, &len)) {
		if (cidr4_split(net->subnet, &base, &len) && len <= 30)
			return err_set(e, EINVAL, "invalid network config:\ninvalid subnet %.*s: it should be %.*s/%d", SHOWN(net->subnet),
			               STR_ARG(ip_text(c->a, base & ~(UINT32_MAX >> len))), len);
		return err_set(e, EINVAL, "invalid network config:\ninvalid subnet %.*s: it must be an IPv4 network of /8 to /30 such as "
		               "10.1.0.0/16", SHOWN(net->subnet));
	}
	if (net->gateway.n && !inside(net->gateway, net->subnet))
		return err_set(e, EINVAL, "invalid network config:\ninvalid gateway %.*s: parent subnet is %.*s", SHOWN(net->gateway),
		               STR_ARG(net->subnet));
	for (size_t i = 0; i < net->aux.n; i++)
		if (!inside(net->aux.v[i].val, net->subnet))
			return err_set(e, EINVAL, "invalid network config:\ninvalid auxiliary address %.*s: parent subnet is %.*s",
			               SHOWN(net->aux.v[i].val), STR_ARG(net->subnet));
	if (check_range(net, e))
		return -1;
	if (!subnet_free(v, n, net->subnet))
		return err_set(e, EPERM, "invalid pool request: " MSG_POOL_OVERLAPS);
	return 0;
}

/* Docker takes the first address of the range if there is one, then of the subnet. */
static int choose_gateway(struct command_env *c, struct network *net, struct err *e)
{
	uint32_t base, first, ip;
	int len, range;

	if (net->gateway.n)
		return 0;
	if (!cidr4_parse(net->subnet, &base, &len))
		return err_set(e, EINVAL, "network %.*s has no usable subnet", STR_ARG(net->name));
	first = base + 1;
	if (net->ip_range.n && cidr4_split(net->ip_range, &ip, &range) && ip != base)
		first = ip;
	for (ip = first; ip - base < UINT32_MAX >> len; ip++) {
		struct str text = ip_text(c->a, ip);
		bool taken = false;

		for (size_t i = 0; i < net->aux.n; i++)
			taken |= str_eq(net->aux.v[i].val, text);
		if (!taken) {
			net->gateway = text;
			return 0;
		}
	}
	return err_set(e, EINVAL, "no address of %.*s is left for the gateway", STR_ARG(net->subnet));
}

static int check_name(struct str name, const struct network *v, size_t n, struct err *e)
{
	if (str_is(name, "bridge") || str_is(name, "host") || str_is(name, "none") || str_is(name, "default"))
		return err_set(e, EPERM, MSG_PREDEFINED "%.*s network", STR_ARG(name));
	if (str_is(name, "container") || str_starts(name, STR("container:")))
		return err_set(e, EINVAL, "invalid network name: --network would take it for the network of a container");
	if (str_trim(name).n == 0 || name.n > NAME_BYTES || !str_is_utf8(name))
		return err_set(e, EINVAL, "invalid network name: it must be 1 to %d bytes of UTF-8, not all blank", NAME_BYTES);
	for (size_t i = 0; i < name.n; i++)
		if ((unsigned char)name.p[i] < ' ' || name.p[i] == 127)
			return err_set(e, EINVAL, "invalid network name: it contains a control character");
	for (size_t i = 0; i < n; i++)
		if (str_eq(v[i].name, name))
			return err_set(e, EEXIST, "network with name %.*s already exists", STR_ARG(name));
	return 0;
}

static int network_event(struct command_env *c, const struct network *n, const char *action, struct err *e)
{
	struct pairs at = { 0 };

	pairs_set(c->a, &at, STR("name"), n->name);
	pairs_set(c->a, &at, STR("type"), n->driver);
	return event_add(c, "network", action, n->id, STR_NONE, &at, e);
}

/* A node of 0.8.0 would leave open what these close. */
static int options_admit(struct command_env *c, const struct network *net, struct err *e)
{
	bool icc_is_new = network_option_is_off(net, NETWORK_ICC) && !str_is(pairs_value(&net->options, NETWORK_ICC), "false");

	if (!icc_is_new && !network_option_is_off(net, NETWORK_MASQUERADE) && !network_host_binding(net).n)
		return 0;
	return records_require(c, RECORDS_0_9, "a network with these options", e);
}

COMMAND(cmd_network_create)
{
	struct network *net = in, *v;
	size_t n;

	if (network_list(c, c->account, &v, &n, e) || check_name(net->name, v, n, e))
		return -1;
	if (n >= NETWORKS_ACCOUNT && !c->operator_)
		return err_set(e, EPERM, "account %.*s has %zu networks, which is all that it may; remove some (docker network prune)", STR_ARG(c->account), n);
	if (!net->driver.n)
		net->driver = STR("bridge");
	if (!str_is(net->driver, "bridge") && !str_is(net->driver, "overlay"))
		return err_set(e, ENOENT, "could not find plugin %.*s in v1 plugin registry: plugin not found",
		               STR_ARG(str_head(net->driver, 64)));
	net->subnet_given = net->subnet.n != 0;
	net->gateway_chosen = net->subnet_given && !net->gateway.n;
	if (!net->subnet_given && (net->gateway.n || net->ip_range.n || net->aux.n))
		return err_set(e, EINVAL, "invalid network config:\na gateway, ip-range or auxiliary address needs a subnet");
	if (attributes_check("auxiliary addresses", &net->aux, e) || attributes_check("auxiliary addresses", &net->aux6, e) ||
	    attributes_check("labels of a network", &net->labels, e) || attributes_check("options of a network", &net->options, e) ||
	    options_admit(c, net, e))
		return -1;
	if ((net->subnet_given ? check_subnet(c, net, v, n, e) : choose_subnet(c, net, v, n, e)) || choose_gateway(c, net, e) ||
	    fabric_network_check(c, net, e) || default_ipv6_decide(c, net, e))
		return -1;
	if ((net->ipv6 || net->subnet6.n) && network_plan6(c, net, v, n, e))
		return -1;
	net->id = alloc_id(c);
	net->account = c->account;
	net->builtin = false;
	if (save(c, net, e) || network_event(c, net, "create", e))
		return -1;
	*result = rec_encode_arena(c->a, network_fields, net);
	return 0;
}

/* Docker's rule: containers that do not run do not hold a network. */
static int containers_check_network(struct command_env *c, const struct network *n, struct err *e)
{
	auto_scan s = scan_containers(c, c->account, e);
	struct container ct;

	while (SCAN_NEXT(&s, &ct)) {
		bool used = (container_is_running(&ct) || ct.want == WANT_RUNNING) && container_endpoint(&ct, n->id);

		for (size_t i = 0; i < ct.leaving.n; i++)
			used |= str_eq(ct.leaving.v[i].network_id, n->id);
		if (used)
			return err_set(e, EPERM, "error while removing network: network %.*s has active endpoints (name:\"%.*s\" id:\"%.12s\")",
			               STR_ARG(n->name), STR_ARG(ct.name), ct.id.p);
	}
	return s.rc;
}

int network_drop(struct command_env *c, const struct network *n, struct err *e)
{
	static const char *const kinds[] = { "A", "q", "M", "Z" };    /* all that is in use there */

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		if (txn_del_all(c->t, key_prefix(c->a, kinds[i], n->id, STR_NONE), e))
			return -1;
	return network_event(c, n, "destroy", e) || txn_del(c->t, key_make(c->a, "N", n->account, n->id, STR_NONE), e) ? -1 : 0;
}

COMMAND(cmd_network_remove)
{
	struct str id = ((struct by_id *)in)->id;
	struct network n = { 0 };

	(void)result;
	if (str_is(id, "bridge") || str_is(id, "host") || str_is(id, "none"))
		return err_set(e, EPERM, "%.*s is a pre-defined network and cannot be removed", STR_ARG(id));
	if (network_find(c, c->account, id, &n, e))
		return -1;
	if (n.builtin)
		return err_set(e, EPERM, "%.*s is a pre-defined network and cannot be removed", STR_ARG(n.name));
	return services_check_network(c, &n, e) || containers_check_network(c, &n, e) || releases_leave_network(c, &n, e) ||
	       network_drop(c, &n, e) ? -1 : 0;
}

static struct str holder_of(struct command_env *c, struct str node)
{
	return arena_printf(c->a, "node:%.*s", STR_ARG(node));
}

COMMAND(cmd_network_self)
{
	struct network n = { 0 };
	struct endpoint_settings ep = { 0 };
	struct str key, id = ((struct by_id *)in)->id;
	int rc = txn_get(c->t, c->a, key_make(c->a, "N", c->account, id, STR_NONE), network_fields, &n, e);

	(void)result;
	if (rc <= 0)
		return rc < 0 ? -1 : err_set(e, ENOENT, "network %.*s not found", STR_ARG(id));
	key = key_make(c->a, "Z", n.id, c->node, STR_NONE);
	if (txn_has(c->t, key))
		return 0;
	if (alloc_address(c, &n, holder_of(c, c->node), &ep, e) ||
	    txn_put_raw(c->t, key, ep.ip6.n ? arena_printf(c->a, "%.*s %.*s", STR_ARG(ep.ip), STR_ARG(ep.ip6)) : ep.ip, e))
		return -1;
	c->account = STR_NONE;                        /* an event for the nodes: no account sees it, and `from` says whose the network is */
	return event_add(c, "network", "self", n.id, n.account, NULL, e);
}

int network_forget_node(struct command_env *c, struct str node, struct err *e)
{
	struct strs keys;

	if (txn_keys(c->t, c->a, STR("Z/"), SIZE_MAX, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++) {
		struct endpoint_settings ep = { 0 };
		struct str own, at;
		char mac[MAC_TEXT_MAX];
		struct ip ip;

		str_cut(str_drop(keys.v[i], 2), '/', &ep.network_id, &at);
		if (!str_eq(at, node) || txn_get_raw(c->t, keys.v[i], &own, e) != 1)
			continue;
		str_cut(arena_str(c->a, own), ' ', &ep.ip, &ep.ip6);
		if (ip_parse(ep.ip, &ip))
			ep.mac = mac_format(mac_of_ip(ip), mac);
		if (free_address(c, &ep, holder_of(c, node), e) || txn_del(c->t, keys.v[i], e))
			return -1;
	}
	return 0;
}
