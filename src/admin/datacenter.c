/* GET and POST /triton/v1/datacenter: the settings of the data center. */
#include "admin/admin.h"

#include "api/handler.h"
#include "base/version.h"
#include "model/messages.h"
#include "model/network/encryption.h"
#include "model/node/failover.h"
#include "model/node/listeners.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_default.h"
#include "model/volume/write_tracking.h"
#include "store/account/tenancy.h"
#include "store/door/door_source.h"

#include <errno.h>

static void tenancy_show(const struct tenancy *t, const struct nodes *nodes,
                         struct datacenter_settings *out)
{
	out->tenants = t->on ? STR("on") : STR("off");
	out->block_outgoing = tenancy_block(t);
	out->public_only = tenancy_is_public_only(t) ? STR("on") : STR("off");
	out->emulated_vms = tenancy_allows_emulation(t) ? STR("on") : STR("off");
	out->price = t->price.n ? t->price : STR("none");
	out->default_limits = LIMITS_UNSTATED;
	tenancy_limits_fill(t, nodes, &out->default_limits);
}

int admin_datacenter_show(struct req *r, struct err *e)
{
	struct arena *a = &r->arena;
	struct datacenter_settings out = { 0 };
	struct cluster dc = { 0 };
	struct nodes nodes = { 0 };
	struct tenancy tenancy;
	auto_view t = { 0 };

	if (api_view(r, &t, e) || view_cluster(&t, a, &dc, e) < 0 || view_nodes(&t, a, &nodes, e) ||
	    tenancy_read(&t, a, &tenancy, e))
		return -1;
	tenancy_show(&tenancy, &nodes, &out);
	out.door_source =
		door_source_is_private(&t) ? STR(DOOR_SOURCE_PRIVATE) : STR(DOOR_SOURCE_UPLINK);
	view_get_raw(&t, a, STR(KEY_REBALANCE), &out.rebalance, NULL);
	view_get_raw(&t, a, STR(KEY_KEEP_REMOVED), &out.keep_removed, NULL);
	view_get_raw(&t, a, STR(KEY_DEFAULT_SNAPSHOT), &out.default_snapshot, NULL);
	view_get_raw(&t, a, STR(KEY_TRACK_WRITES), &out.track_writes, NULL);
	view_end(&t);
	if (!out.track_writes.n)
		out.track_writes = STR("on");
	if (!out.default_snapshot.n)
		out.default_snapshot = STR("off");
	if (!out.keep_removed.n)
		out.keep_removed = STR(KEEP_REMOVED_DEFAULT);
	out.rebalance = str_is(out.rebalance, "off") ? STR("off") : STR("on");
	out.on_partition = on_partition_default(&dc);
	out.audit_syslog = dc.audit_syslog.url;
	out.cloudapi_port = dc.cloudapi_port;
	out.encryption = encryption_state(&dc);
	out.encryption_problems = encryption_problems(a, &dc, &nodes);
	for (size_t i = 0; i < nodes.n; i++) {
		uint16_t port = listeners_find(&nodes.v[i].listeners, "cloudapi").port;

		if (port && dc.cloudapi_port && port != dc.cloudapi_port)
			strs_add(a, &out.pending, nodes.v[i].name);
	}
	return reply(r, 200, datacenter_settings_fields, &out, e);
}

int admin_datacenter_set(struct req *r, struct err *e)
{
	struct datacenter_settings in = { 0 };

	if (req_json(r, datacenter_settings_fields, &in, e) ||
	    (in.emulated_vms.n && records_need(r, RECORDS_0_9, "emulated-vms", e)) ||
	    api_command(r, CMD_DATACENTER_SET, datacenter_settings_fields, &in, NULL, NULL, e))
		return -1;
	return admin_datacenter_show(r, e);
}
