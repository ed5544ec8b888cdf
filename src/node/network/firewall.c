/* Keeps the firewall of this node's networks equal to the state. Only accounts with a guarded
 * container cost any work, and each has a share of the role's time. */
#include "node/network/sync.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "model/service/service_endpoint.h"
#include "node/container/stop.h"
#include "node/network/net.h"
#include "overlay/firewall.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

struct tenant {
	bool dirty;
	int64_t revision;    /* of the last update */
	struct map networks; /* the ids that it has seen */
	struct map loaded;   /* a network's id followed by the digest of its filter */
	struct err error;    /* its result; code 0: success */
	struct share share;
};

static struct map tenants; /* by login */
static bool swept;

static bool has_guarded(struct view_txn *t, struct str account)
{
	auto_arena a = ARENA_INIT;
	struct str prefix = key_prefix(&a, KEY_GUARDED, account);

	return view_first(t, prefix, prefix, &(struct pair){ 0 }, NULL) != 0;
}

bool firewall_guards(struct view_txn *t, struct str account, struct str id)
{
	auto_arena a = ARENA_INIT;
	struct str val;

	return view_get_raw(t, &a, key_make(&a, KEY_GUARDED, account, id), &val, NULL) != 0;
}

/* NULL: it neither has nor needs a firewall here. */
static struct tenant *tenant_of(struct view_txn *t, struct str account, bool always)
{
	struct tenant *tenant = map_get(&tenants, account);

	if (tenant || !(always || has_guarded(t, account)))
		return tenant;
	tenant = or_die(calloc(1, sizeof *tenant));
	map_put(&tenants, account, tenant);
	return tenant;
}

/* A task's published ports are its service's. `known`: service id -> struct published_ports. */
static int read_task_ports(struct view_txn *t, struct arena *a, struct str account,
                           struct map *known, struct container *ct, struct err *e)
{
	struct published_ports *ports = map_get(known, ct->task.service);
	struct service_endpoint s = { 0 };

	if (!ports) {
		if (view_get(t, a, service_endpoint_key(a, account, ct->task.service),
		             service_endpoint_brief_fields, &s, e) < 0)
			return -1;
		ports = arena_new(a, struct published_ports);
		ports->v = arena_new_n(a, struct published_port, 2 * s.ports.n);
		map_put(known, ct->task.service, ports);
	}
	for (size_t i = 0; i < s.ports.n; i++) {
		struct published_port p = { .proto = s.ports.v[i].asked.protocol };

		p.container_port = s.ports.v[i].asked.target;
		ports->v[ports->n++] = p;
		p.container_port = s.ports.v[i].former_target;
		ports->v[ports->n++] = p;
	}
	ct->ports = *ports;
	return 0;
}

static int read_account(struct node_role *n, struct view_txn *t, struct arena *a,
                        struct str account, struct fw_compiler *c, struct err *e)
{
	struct fwrules rules = { 0 };
	auto_map services = { 0 };
	auto_records all = view_records(t, key_prefix(a, KEY_CONTAINER, account),
	                                container_firewall_fields, e);
	struct container ct;

	if (all.failed || view_list(t, a, key_prefix(a, KEY_FWRULE, account), fwrule_fields,
	                            sizeof *rules.v, &rules, e))
		return -1;
	fw_compiler_init(c, rules);
	while (RECORDS_NEXT(&all, &ct)) {
		if (ct.task.id.n && read_task_ports(t, a, account, &services, &ct, e))
			return -1;
		fw_compiler_add(c, &ct, firewall_guards(t, account, ct.id), str_eq(ct.node, n->id));
	}
	return all.failed ? -1 : 0;
}

static int read_relays(struct view_txn *t, struct arena *a, struct str network, struct strs *out,
                       struct err *e)
{
	auto_records all = view_keys(t, key_prefix(a, KEY_NODE_ADDRESS, network), e);
	struct str address;

	while (view_keys_next(&all))
		while (str_next(&all.val, ' ', &address))
			strs_add(a, out, address);
	return all.failed ? -1 : 0;
}

static int update_network(struct node_role *n, struct view_txn *t, struct fw_compiler *c,
                          struct str id, const struct map *before, struct tenant *tenant)
{
	auto_arena a = ARENA_INIT;
	auto_buf key = BUF_INIT(1024);
	struct err *e = &tenant->error;
	struct strs relays = { 0 };
	struct fw_filter f;

	map_put(&tenant->networks, id, tenant);
	if (read_relays(t, &a, id, &relays, e))
		return -1;
	/* Beyond the limits it is loaded too: the former one may admit what is blocked now. */
	fw_compile(c, &a, id, relays, &f, e);
	buf_str(&key, id);
	buf_add(&key, f.digest, sizeof f.digest);
	if (overlay_firewall_set(n->overlay, id, &f, map_get(before, buf_as_str(&key)), e))
		return -1;
	map_put(&tenant->loaded, buf_as_str(&key), tenant);
	return 0;
}

/* A network that fails keeps its old rules and holds up no other. */
static void update_networks(struct node_role *n, struct view_txn *t, struct str account,
                            struct tenant *tenant)
{
	auto_arena a = ARENA_INIT;
	auto_fw_compiler c = { 0 };
	auto_records all = view_keys(t, key_prefix(&a, KEY_NETWORK, account), &tenant->error);
	struct map before = tenant->loaded;
	bool unread = has_guarded(t, account);

	if (all.failed)
		return;
	tenant->loaded = (struct map){ 0 };
	map_release(&tenant->networks);
	while (view_keys_next(&all)) {
		if (!overlay_network_has(n->overlay, all.name))
			continue;
		if (unread && read_account(n, t, &a, account, &c, &tenant->error))
			break;
		unread = false;
		update_network(n, t, &c, all.name, &before, tenant);
	}
	map_release(&before);
}

/* Their firewall was turned on while they ran. */
static void stop_unprotected(struct node_role *n, struct view_txn *t, struct str account)
{
	struct local *l;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		if (l->phase != RUNNING || l->stop_sent || !firewall_guards(t, account, l->id))
			continue;
		log_warn("stopping a container whose firewall cannot work", L("id", l->id));
		stop_begin(l, stop_all_grace(l));
	}
}

static void update(struct node_role *n, struct view_txn *t, struct str account,
                   struct tenant *tenant)
{
	int64_t began = clock_cpu_ms();
	int previous = tenant->error.code;

	tenant->error.code = 0;
	tenant->dirty = false;
	tenant->revision = view_revision(t);
	update_networks(n, t, account, tenant);
	if (tenant->error.code && tenant->error.code != previous)
		log_failed("firewall rules could not be applied", &tenant->error,
		           L("account", account));
	if (tenant->error.code == ENOSYS)
		stop_unprotected(n, t, account);
	share_take(&tenant->share, clock_cpu_ms() - began, clock_mono_ms());
}

static bool must_wait(struct node_role *n, const struct tenant *tenant)
{
	int64_t wait = share_next_ms(&tenant->share) - clock_mono_ms();

	if (wait > 0)
		scan_within(n, wait);
	return wait > 0;
}

void firewall_event(struct view_txn *t, const struct event *ev)
{
	struct str account = ev->account.n ? ev->account : ev->from; /* as in net_event() */
	struct tenant *tenant;

	if (!account.n || str_is(ev->type, "image") || str_is(ev->type, "volume") ||
	    str_starts(ev->action, STR("exec_")))
		return;
	tenant = tenant_of(t, account, false);
	if (tenant)
		tenant->dirty = true;
}

/* The first time, any network may have a table that an earlier process left. */
void firewall_sweep(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct pairs owners;

	if (!n->settled || net_owners(n, t, &a, &owners))
		return;
	for (size_t i = 0; i < owners.n; i++) {
		struct tenant *tenant = tenant_of(t, owners.v[i].val, !swept);

		if (tenant) {
			tenant->dirty = true;
			scan_within(n, 0);
		}
	}
	swept = true;
}

void firewall_sync(struct node_role *n, struct view_txn *t)
{
	if (!swept)
		firewall_sweep(n, t);
	for (struct map_entry it = { 0 }; map_next_entry(&tenants, &it);) {
		struct tenant *tenant = it.val;

		if (!tenant->dirty || must_wait(n, tenant))
			continue;
		update(n, t, it.key, tenant);
		if (tenant->error.code || has_guarded(t, it.key))
			continue;
		map_release(&tenant->networks);
		map_release(&tenant->loaded);
		free(map_del(&tenants, it.key));
	}
}

bool firewall_is_behind(struct str account)
{
	for (struct map_entry it = { 0 }; map_next_entry(&tenants, &it);)
		if ((!account.n || str_eq(it.key, account)) && ((struct tenant *)it.val)->dirty)
			return true;
	return false;
}

bool firewall_later(struct node_role *n, struct view_txn *t, struct str account)
{
	const struct tenant *tenant = map_get(&tenants, account);

	return tenant && tenant->revision != view_revision(t) && must_wait(n, tenant);
}

/* A start can assign addresses without an event, so for a local container any revision counts. */
static bool is_current(struct node_role *n, struct view_txn *t, const struct tenant *tenant,
                       const struct container *c)
{
	for (size_t i = 0; i < c->endpoints.n; i++) {
		struct str id = c->endpoints.v[i].network_id;

		if (!map_get(&tenant->networks, id) && overlay_network_has(n->overlay, id))
			return false;
	}
	return tenant->revision == view_revision(t) || (!tenant->dirty && !str_eq(c->node, n->id));
}

bool firewall_is_in_use(struct view_txn *t, struct str account)
{
	return tenant_of(t, account, false) != NULL;
}

int firewall_prepare(struct node_role *n, struct view_txn *t, const struct container *c,
                     struct err *e)
{
	struct tenant *tenant = tenant_of(t, c->account, false);

	if (!tenant)
		return 0;
	if (!is_current(n, t, tenant, c))
		update(n, t, c->account, tenant);
	if (!tenant->error.code || !firewall_guards(t, c->account, c->id))
		return 0;
	return err_set(e, EIO, "firewall: %s", tenant->error.msg);
}
