#include "model/node/failover.h"

#include "model/volume/volume_snapshot.h"

#include "model/volume/drbd_volume.h"
#include "model/volume/share.h"

#include <errno.h>

const struct field datacenter_settings_fields[] = {
	FIELD(1, datacenter_settings, on_partition, "on_partition", 0),
	FIELD(0, datacenter_settings, audit_syslog, "audit_syslog", FIELD_OMIT_EMPTY),
	FIELD(85, datacenter_settings, door_source, "door_source", FIELD_OMIT_EMPTY),
	FIELD(91, datacenter_settings, encryption, "encryption", FIELD_OMIT_EMPTY),
	FIELD(92, datacenter_settings, encryption_problems, "encryption_problems",
	      FIELD_OMIT_EMPTY),
	FIELD(108, datacenter_settings, keep_removed, "keep_removed", FIELD_OMIT_EMPTY),
	FIELD(186, datacenter_settings, rebalance, "rebalance", FIELD_OMIT_EMPTY),
	FIELD(214, datacenter_settings, cloudapi_port, "cloudapi_port", FIELD_OMIT_EMPTY),
	FIELD(215, datacenter_settings, pending, "pending", FIELD_OMIT_EMPTY),
	FIELD(240, datacenter_settings, default_snapshot, "default_snapshot", FIELD_OMIT_EMPTY),
	FIELD(250, datacenter_settings, track_writes, "track_writes", FIELD_OMIT_EMPTY),
	FIELD(251, datacenter_settings, tenants, "tenants", FIELD_OMIT_EMPTY),
	FIELD(252, datacenter_settings, block_outgoing, "block_outgoing", FIELD_OMIT_EMPTY),
	FIELD(253, datacenter_settings, public_only, "public_registries_only", FIELD_OMIT_EMPTY),
	FIELD(254, datacenter_settings, price, "price", FIELD_OMIT_EMPTY),
	FIELD(260, datacenter_settings, emulated_vms, "emulated_vms", FIELD_OMIT_EMPTY),
	FIELD_OBJ(255, datacenter_settings, default_limits, "default_limits", 0, limits_fields),
	FIELD_END,
};

const struct field stale_instance_fields[] = {
	FIELD_LIST(1, stale_instance, endpoints, "endpoints", 0, endpoint_settings_fields,
	           struct endpoint_settings),
	FIELD_END,
};

const struct field image_holdings_fields[] = {
	FIELD(1, image_holdings, added, "added", 0),
	FIELD(2, image_holdings, removed, "removed", 0),
	FIELD_END,
};

const struct field heartbeat_fields[] = {
	FIELD(1, heartbeat, node, "node", 0),
	FIELD(2, heartbeat, ids, "ids", 0),
	FIELD(3, heartbeat, nonce, "nonce", 0),
	FIELD_END,
};

int on_partition_check(const char *what, struct str value, struct err *e)
{
	if (str_is(value, "keep") || str_is(value, "stop"))
		return 0;
	return err_set(e, EINVAL, "invalid value \"%.*s\" for %s; use keep or stop",
	               STR_ARG(str_head(value, 40)), what);
}

struct str on_partition_default(const struct cluster *dc)
{
	return str_is(dc->on_partition, "keep") ? STR("keep") : STR("stop");
}

bool volume_fails_over(const struct pairs *options)
{
	return str_is(pairs_value(options, "failover"), "snapshot") ||
	       volume_follows_project(options);
}

static bool has_volume(const struct container *c, bool (*of_kind)(const struct pairs *options))
{
	for (size_t i = 0; i < c->mounts.n; i++)
		if (str_is(c->mounts.v[i].type, "volume") && of_kind(&c->mounts.v[i].options))
			return true;
	return false;
}

bool container_is_replaceable(const struct container *c)
{
	return container_moves(c) ||
	       (c->want == WANT_RUNNING &&
	        (has_volume(c, volume_fails_over) || has_volume(c, volume_has_two_copies)));
}

bool container_follows_failover(const struct container *c)
{
	return c->want == WANT_RUNNING && has_volume(c, volume_fails_over);
}

bool container_has_nfs(const struct container *c)
{
	return has_volume(c, volume_is_nfs);
}

bool container_is_fenced(const struct container *c, const struct cluster *dc)
{
	const struct str *label = pairs_get(&c->config.labels, STR(LABEL_ON_PARTITION));

	if (!container_is_replaceable(c))
		return false;
	if (container_has_nfs(c)) /* two instances would write to the same files */
		return true;
	return !str_is(label ? *label : dc->on_partition, "keep");
}

bool container_needs_lease(const struct container *c, const struct cluster *dc)
{
	if (container_is_fenced(c, dc))
		return true;
	return container_follows_failover(c) &&
	       !str_is(pairs_value(&c->config.labels, LABEL_ON_PARTITION), "keep");
}

/* A client's start resets restart_count, and a successful one clears the error. */
bool container_is_rescheduled(const struct container *c)
{
	return c->restart_count && container_moves(c) && !container_is_running(c) &&
	       (c->gen < c->start_gen || c->error.n);
}
