/* GET and POST /triton/v1/datacenter: the settings of the data center. */
#include "admin/admin.h"

#include "model/failover.h"

int admin_datacenter_show(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct cluster dc = { 0 };
	struct datacenter_settings out = { 0 };

	if (api_view(r, &t, e) ||
	    view_get(&t, &r->arena, STR("m/cluster"), cluster_fields, &dc, e) < 0)
		return -1;
	out.on_partition = on_partition_default(&dc);
	return reply(r, 200, datacenter_settings_fields, &out, e);
}

int admin_datacenter_set(struct req *r, struct err *e)
{
	struct datacenter_settings in = { 0 };

	if (req_json(r, datacenter_settings_fields, &in, e) ||
	    api_command(r, CMD_DATACENTER_SET, datacenter_settings_fields, &in, NULL, NULL, e))
		return -1;
	return reply(r, 200, datacenter_settings_fields, &in, e);
}
