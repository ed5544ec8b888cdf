#include "store/node/failover.h"

#include "store/account/tenancy.h"
#include "store/image/image_copies.h"
#include "store/service/task.h"
#include "store/volume/places.h"
#include "store/volume/removed.h"

#include "model/node/listeners.h"
#include "model/volume/volume_default.h"
#include "model/volume/write_tracking.h"
#include "store/door/door_source.h"

#include <errno.h>

#define FORGET_KEYS 256 /* of each kind, per command */

static int port_check_nodes(struct command_env *c, int64_t port, struct err *e)
{
	auto_scan s = scan_all(c, STR(KEY_NODE "/"), node_fields, e);
	struct node n;

	while (SCAN_NEXT(&s, &n))
		if (listeners_find(&n.listeners, "cloudapi").port != port &&
		    listeners_check_port(&n.listeners, STR("tcp"), port, e))
			return err_wrap(e, "node %.*s", STR_ARG(n.name));
	return s.rc;
}

static int cloudapi_port_check(struct command_env *c, int64_t port, struct err *e)
{
	struct strs published = { 0 };

	if (port < 1 || port > UINT16_MAX)
		return err_set(e, EINVAL, "cloudapi-port must be from 1 to 65535");
	if (txn_keys(c->t, c->a, arena_printf(c->a, KEY_PORT "/tcp/%d/", (int)port), 1, &published,
	             e))
		return -1;
	if (published.n)
		return err_set(e, EBUSY, "a container publishes port %d; stop it or choose another",
		               (int)port);
	return port_check_nodes(c, port, e);
}

static int default_snapshot_set(struct command_env *c, struct str value, struct err *e)
{
	if (default_snapshot_parse(value, &(int64_t){ 0 }, e))
		return -1;
	return txn_put_raw(c->t, STR(KEY_DEFAULT_SNAPSHOT), value, e);
}

static int track_writes_set(struct command_env *c, struct str value, struct err *e)
{
	if (!str_is(value, "on") && !str_is(value, "off"))
		return err_set(e, EINVAL, "track-writes is on or off");
	return txn_put_raw(c->t, STR(KEY_TRACK_WRITES), value, e);
}

COMMAND(cmd_datacenter_set)
{
	const struct datacenter_settings *q = in;
	struct cluster dc = { 0 };

	if (operators_only(c, e) || (q->encryption.n && encryption_set(c, q->encryption, e)) ||
	    (q->door_source.n && door_source_set(c, q->door_source, e)) ||
	    (q->keep_removed.n && keep_removed_set(c, q->keep_removed, e)) ||
	    (q->default_snapshot.n && default_snapshot_set(c, q->default_snapshot, e)) ||
	    (q->track_writes.n && track_writes_set(c, q->track_writes, e)) ||
	    (q->rebalance.n && rebalance_set(c, q->rebalance, e)) || tenancy_set(c, q, e) ||
	    cluster_load(c, &dc, e))
		return -1;
	if ((q->on_partition.n || !(q->cloudapi_port || q->door_source.n || q->encryption.n ||
	                            q->rebalance.n || q->keep_removed.n || q->default_snapshot.n ||
	                            q->track_writes.n || settings_are_for_tenants(q))) &&
	    on_partition_check("on-partition", q->on_partition, e))
		return -1;
	if (q->cloudapi_port && q->cloudapi_port != dc.cloudapi_port) {
		dc.cloudapi_port = q->cloudapi_port;
		if (cloudapi_port_check(c, dc.cloudapi_port, e) || cluster_save(c, &dc, e))
			return -1;
	}
	if (!q->on_partition.n || str_eq(q->on_partition, on_partition_default(&dc)))
		return 0;
	dc.on_partition = q->on_partition;
	return cluster_save(c, &dc, e);
}

int failover_check_label(const struct container *ct, struct err *e)
{
	const struct str *label = pairs_get(&ct->config.labels, STR(LABEL_ON_PARTITION));

	return label ? on_partition_check("label " LABEL_ON_PARTITION, *label, e) : 0;
}

COMMAND(cmd_image_holdings)
{
	const struct image_holdings *q = in;

	if (!txn_has(c->t, key_make(c->a, KEY_NODE, c->node)))
		return err_set(e, ENOENT, "No such node: %.*s", STR_ARG(c->node));
	for (size_t i = 0; i < q->added.n; i++)
		if (txn_put_raw(c->t, key_make(c->a, KEY_IMAGE_COPY, c->node, q->added.v[i]),
		                STR(""), e))
			return -1;
	for (size_t i = 0; i < q->removed.n; i++)
		if (txn_del(c->t, key_make(c->a, KEY_IMAGE_COPY, c->node, q->removed.v[i]), e))
			return -1;
	return 0;
}

/* --- addresses of stale instances --- */

static bool is_static(const struct endpoint_settings *ep)
{
	return ep->want_ip.n || ep->want_ip6.n || ep->want_mac.n;
}

static void take_addresses(struct endpoints_settings *from, struct endpoints_settings *to)
{
	for (struct endpoint_settings *ep = from->v; ep < from->v + from->n; ep++) {
		if (!ep->ip.n || is_static(ep))
			continue;
		to->v[to->n++] = (struct endpoint_settings){
			.network_id = ep->network_id,
			.ip = ep->ip,
			.ip6 = ep->ip6,
			.mac = ep->mac,
		};
		ep->ip = ep->ip6 = ep->mac = STR_NONE;
	}
}

int stale_addresses_retain(struct command_env *c, struct container *ct, struct err *e)
{
	struct str key = key_make(c->a, KEY_STALE_INSTANCE, ct->node, ct->id);
	struct stale_instance earlier = { 0 }, all = { 0 };

	if (txn_get(c->t, c->a, key, stale_instance_fields, &earlier, e) < 0)
		return -1;
	all.endpoints.v = arena_new_n(c->a, struct endpoint_settings,
	                              earlier.endpoints.n + ct->endpoints.n + ct->leaving.n);
	take_addresses(&earlier.endpoints, &all.endpoints);
	take_addresses(&ct->endpoints, &all.endpoints);
	take_addresses(&ct->leaving, &all.endpoints);
	return all.endpoints.n ? txn_put(c->t, key, stale_instance_fields, &all, e) : 0;
}

int stale_addresses_release(struct command_env *c, struct str node, struct str id, struct err *e)
{
	struct str key = key_make(c->a, KEY_STALE_INSTANCE, node, id);
	struct stale_instance stale = { 0 };
	int found = txn_get(c->t, c->a, key, stale_instance_fields, &stale, e);

	if (found <= 0)
		return found;
	for (size_t i = 0; i < stale.endpoints.n; i++)
		if (free_address(c, &stale.endpoints.v[i], id, e))
			return -1;
	return txn_del(c->t, key, e);
}

int failover_forget_node(struct command_env *c, struct str node, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_STALE_INSTANCE, node);
	struct strs stale = { 0 };
	size_t until = txn_set(c->t).n + (256 << 10);

	if (txn_keys(c->t, c->a, prefix, FORGET_KEYS, &stale, e))
		return -1;
	for (size_t i = 0; i < stale.n; i++) {
		if (txn_set(c->t).n >= until)
			return 1;
		if (stale_addresses_release(c, node, str_drop(stale.v[i], prefix.n), e))
			return -1;
	}
	return image_copies_forget_node(c, node, e) ?: stale.n == FORGET_KEYS;
}

/* --- replacing a container --- */

int failover_check_reach(struct command_env *c, const struct container *ct, bool lease_over,
                         struct err *e)
{
	bool moves = container_moves(ct);
	struct reach reach;

	/* A task is given up before its replacement is placed, so its data must be in reach now,
	 * unless it is being stopped anyway. With a `local` volume its node sends no heartbeat for
	 * it, so it gets the longer wait. */
	if (task_is_active(ct)) {
		if (reach_read(command_state(c), ct, REACH_ELSEWHERE, &reach, e))
			return -1;
		moves = (moves || lease_over) &&
		        (reach.cost == REACH_FREE || !container_is_wanted(ct));
	}
	return moves ? 0
	             : err_set(e, EPERM, "container %.*s cannot move to another node",
	                       STR_ARG(ct->id));
}

/* A label never changes, but the lost node may have missed a change of the default. */
static bool may_still_run(const struct container *ct, const struct cluster *dc)
{
	return !container_is_fenced(ct, dc) ||
	       (dc->on_partition.n && !pairs_get(&ct->config.labels, STR(LABEL_ON_PARTITION)));
}

bool failover_address_is_stuck(const struct container *ct, const struct cluster *dc)
{
	for (size_t i = 0; i < ct->endpoints.n; i++)
		if (is_static(&ct->endpoints.v[i]) && !container_is_fenced(ct, dc))
			return true;
	return false;
}

int failover_abandon(struct command_env *c, struct container *ct, const struct cluster *dc,
                     struct err *e)
{
	bool renumber = may_still_run(ct, dc);

	if ((renumber && stale_addresses_retain(c, ct, e)) ||
	    (container_is_running(ct) && container_died(c, ct, 137, c->now_ns, e)))
		return -1;
	return renumber ? endpoints_ready(c, ct, e) : 0;
}

static int replace(struct command_env *c, struct str id, const struct cluster *dc, struct err *e)
{
	struct container ct = { 0 };

	if (container_load(c, id, &ct, e))
		return -1;
	if (failover_address_is_stuck(&ct, dc))
		return err_set(e, EBUSY,
		               "its static address may still be in use there; create it with "
		               "the label " LABEL_ON_PARTITION "=stop to allow failover");
	if (failover_abandon(c, &ct, dc, e))
		return -1;
	ct.move = false;
	return container_relocate(c, &ct, e) || container_save(c, &ct, e) ? -1 : 0;
}

int failover_reschedule(struct command_env *c, const struct container *ct, struct err *e)
{
	struct cluster dc = { 0 };

	if (cluster_load(c, &dc, e))
		return -1;
	if (container_is_fenced(ct, &dc))
		return err_set(e, EAGAIN, "%s",
		               ct->error.n
		                       ? arena_cstr(c->a, ct->error)
		                       : "it fails over when its node's lease has expired, so try "
		                         "again in 20 s");
	return replace(c, ct->id, &dc, e);
}

int failover_replace(struct command_env *c, const struct container *ct, bool lease_over,
                     struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	int64_t events = *c->event_n;
	struct container stuck = *ct;
	struct cluster dc = { 0 };
	struct err why;

	if (cluster_load(c, &dc, e))
		return -1;
	if (!lease_over && container_is_fenced(ct, &dc))
		return err_set(e, EAGAIN,
		               "container %.*s must wait until its node's lease has expired",
		               STR_ARG(ct->id));
	if (ct->task.id.n)
		return task_abandon(c, ct, e);
	if (replace(c, ct->id, &dc, &why) == 0)
		return 0;
	if (why.code != ENOSPC && why.code != EBUSY && why.code != EINVAL && why.code != ENOENT)
		return err_set(e, why.code, "%s", why.msg);
	stuck.error =
		arena_printf(c->a, "its node is lost and it cannot be rescheduled: %s", why.msg);
	stuck.error_code = EAGAIN;
	if (str_eq(stuck.error, ct->error))
		return err_set(e, ENOSPC, "%s", why.msg);
	*c->event_n = events;
	return txn_undo(c->t, mark, e) || container_save(c, &stuck, e) ? -1 : 0;
}
