#include "node/network/outgoing.h"

#include "base/clock.h"
#include "base/log.h"
#include "image/address_filter.h"
#include "model/network/pool.h"
#include "model/node/node_address.h"
#include "node/network/door.h"
#include "node/network/group_networks.h"
#include "overlay/outgoing.h"
#include "store/account/tenancy.h"
#include "store/view_records.h"

#define REST_FACTOR 50 /* times as long as a look has taken */
#define RETRY_MS    1000

static struct {
	int64_t revision; /* that the kernel has the rules of; 0: none */
	int64_t rest_until_ns;
	bool failed;
} self;

static void open_add(struct arena *a, struct overlay_outgoing *want, struct str address)
{
	struct ip ip;

	if (ip_parse(address, &ip))
		range_set_add(a, &want->open[ip.family == 6], range_of_ip(ip));
}

/* At a node's address, the other rules admit only its object store and its door. */
static int nodes_add(struct view_txn *t, struct arena *a, struct str own_id,
                     struct overlay_outgoing *want, struct err *e)
{
	auto_records all = view_records(t, STR(KEY_NODE "/"), node_fields, e);
	struct cidr lan;
	struct node own = { 0 }, n;

	if (view_get(t, a, key_make(a, KEY_NODE, own_id), node_fields, &own, e) < 0)
		return -1;
	while (RECORDS_NEXT(&all, &n)) {
		struct strs ips = node_believed_ips(a, &own, &n);

		open_add(a, want, node_ip(&n));
		for (size_t i = 0; i < ips.n; i++)
			open_add(a, want, ips.v[i]);
		if (!want->block.servers || !node_is_believed(&own, &n))
			continue;
		for (size_t i = 0; i < n.subnets.n; i++)
			if (cidr_parse(n.subnets.v[i], &lan) && outgoing_is_lan(lan))
				outgoing_close(a, &want->block, lan);
	}
	return all.failed ? -1 : 0;
}

/* A container's own address is open to its neighbours as it is to the world. */
static int pools_add(struct view_txn *t, struct arena *a, struct overlay_outgoing *want,
                     struct err *e)
{
	auto_records all = view_records(t, STR(KEY_POOL "/"), pool_fields, e);
	struct cidr blocks[POOL_BLOCKS_MAX];
	struct pool_range ranges[2];
	struct pool p;

	while (RECORDS_NEXT(&all, &p)) {
		if (pool_parse(&p, ranges, e))
			return -1;
		for (size_t f = 0; f < 2; f++)
			for (size_t k = pool_range_blocks(&ranges[f], blocks); k-- > 0;)
				range_set_add(a, &want->open[f], range_of_cidr(blocks[k]));
	}
	return all.failed ? -1 : 0;
}

static int networks_add(struct view_txn *t, struct arena *a, struct str account, struct strs *ids,
                        struct err *e)
{
	auto_records all = view_keys(t, key_prefix(a, KEY_NETWORK, account), e);

	while (view_keys_next(&all))
		strs_add(a, ids, arena_str(a, all.name));
	return all.failed ? -1 : 0;
}

static int unfiltered_add(struct view_txn *t, struct arena *a, struct strs *ids, struct err *e)
{
	auto_records all = view_records(t, STR(KEY_ACCOUNT "/"), account_fields, e);
	struct account account;

	while (RECORDS_NEXT(&all, &account))
		if (account_is_unfiltered(&account) && networks_add(t, a, account.login, ids, e))
			return -1;
	return all.failed ? -1 : 0;
}

static int want_read(const struct node_role *n, struct view_txn *t, struct arena *a,
                     struct overlay_outgoing *want, struct err *e)
{
	struct tenancy tenancy;

	if (tenancy_read(t, a, &tenancy, e))
		return -1;
	if (str_is(tenancy_block(&tenancy), OUTGOING_NONE))
		return 0;
	door_floating_address(t, &want->door);
	if (outgoing_parse(a, tenancy_block(&tenancy), &want->block, e) ||
	    nodes_add(t, a, n->id, want, e) || pools_add(t, a, want, e))
		return -1;
	for (size_t f = 0; f < 2; f++)
		range_set_merge(&want->block.addresses[f]);
	return unfiltered_add(t, a, &want->unfiltered, e);
}

static void requests_filter(struct arena *a, struct overlay_outgoing want)
{
	struct range_set excepted[2] = { 0 };
	struct outgoing_filter filter;

	for (size_t i = 0; i < want.block.exceptions.n; i++) {
		struct cidr subnet = want.block.exceptions.v[i];

		range_set_add(a, &excepted[subnet.ip.family == 6], range_of_cidr(subnet));
	}
	if (want.door.family)
		range_set_add(a, &want.open[want.door.family == 6], range_of_ip(want.door));
	for (size_t i = 0; i < 2; i++) {
		filter.closed[i] = range_set_bytes(want.block.addresses[i]);
		filter.ports[i] = range_set_bytes(want.block.ports[i]);
		filter.open[i] = range_set_bytes(want.open[i]);
		filter.excepted[i] = range_set_bytes(excepted[i]);
	}
	address_filter_set(&filter);
}

static int apply(struct node_role *n, struct view_txn *t, bool repair, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct overlay_outgoing want = { 0 };
	int64_t began_ns = clock_mono_ns();

	self.revision = 0;
	if (want_read(n, t, &a, &want, e))
		return -1;
	requests_filter(&a, want);
	self.rest_until_ns = began_ns + REST_FACTOR * (clock_mono_ns() - began_ns);
	if (overlay_outgoing_set(n->overlay, &want, repair, e))
		return -1;
	self.revision = view_revision(t);
	return 0;
}

void outgoing_network_added(void)
{
	self.revision = 0;
}

int outgoing_prepare(struct node_role *n, struct view_txn *t, struct err *e)
{
	return self.revision ? 0 : apply(n, t, false, e);
}

static void apply_or_retry(struct node_role *n, struct view_txn *t, bool repair)
{
	struct err e;
	bool failed = apply(n, t, repair, &e);

	if (failed && !self.failed)
		log_failed("the setting block-outgoing is not applied", &e);
	if (failed)
		scan_within(n, RETRY_MS);
	self.failed = failed;
}

void outgoing_sync(struct node_role *n, struct view_txn *t)
{
	int64_t rest_ms = (self.rest_until_ns - clock_mono_ns()) / NS_PER_MS;

	if (self.revision == view_revision(t))
		return;
	if (rest_ms > 0)
		scan_within(n, rest_ms);
	else
		apply_or_retry(n, t, false);
}

void outgoing_sweep(struct node_role *n, struct view_txn *t)
{
	apply_or_retry(n, t, true);
}

/* If the setting cannot be read, every port is closed until apply() has read it. */
static void requests_filter_load(const struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct overlay_outgoing want = { 0 };
	struct err e;

	if (view_begin(n->view, &t, &e) || want_read(n, &t, &a, &want, &e)) {
		log_failed("requests for tenants are refused until block-outgoing can be read", &e);
		want = (struct overlay_outgoing){ 0 };
		for (size_t udp = 0; udp < 2; udp++)
			range_set_add(&a, &want.block.ports[udp], range_of_ports(0, UINT16_MAX));
	}
	requests_filter(&a, want);
}

bool outgoing_allows_private(const struct node_role *n, struct str account)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct account owner = { 0 };
	struct tenancy tenancy;

	/* After a restart of this role, a request may come before the first look at the state. */
	if (!address_filter_version())
		requests_filter_load(n);
	if (!n->private_registries || view_begin(n->view, &t, NULL) ||
	    tenancy_read(&t, &a, &tenancy, NULL))
		return false;
	if (!tenancy_is_public_only(&tenancy))
		return true;
	view_get(&t, &a, key_make(&a, KEY_ACCOUNT, account), account_fields, &owner, NULL);
	return account_is_unfiltered(&owner);
}

/* A container with a pool address publishes its ports there, and not on the nodes. */
static void pool_ports_add(struct view_txn *t, struct arena *a, struct str account,
                           struct localhost *out)
{
	auto_records all = view_records(t, key_prefix(a, KEY_CONTAINER, account),
	                                container_listed_fields, NULL);
	struct container c;

	while (RECORDS_NEXT(&all, &c)) {
		struct localhost_port port = { 0 };

		if (!container_is_running(&c) || !c.own.pool.n)
			continue;
		port.address = arena_str(a, c.own.ip.n ? c.own.ip : c.own.ip6);
		for (size_t i = 0; i < c.ports.n; i++) {
			port.port = c.ports.v[i].host_port;
			if (c.ports.v[i].own && str_is(c.ports.v[i].proto, "tcp"))
				ARENA_APPEND(a, &out->ports, port);
		}
	}
}

struct localhost outgoing_localhost(const struct node_role *n, struct arena *a, struct str account)
{
	auto_view t = { 0 };
	struct localhost out = { .is_confined = true };
	struct account owner = { 0 };
	struct strs networks = { 0 };
	struct err ignored;

	if (!n->private_registries || view_begin(n->view, &t, NULL) ||
	    view_get(&t, a, key_make(a, KEY_ACCOUNT, account), account_fields, &owner, NULL) != 1 ||
	    networks_add(&t, a, account, &networks, &ignored))
		return out;
	out.is_confined = owner.own_localhost && !account_is_unfiltered(&owner);
	for (size_t i = 0; i < networks.n; i++)
		overlay_localhost_add(n->overlay, a, networks.v[i], &out);
	if (view_count(&t, STR(KEY_POOL "/")))
		pool_ports_add(&t, a, account, &out);
	return out;
}
