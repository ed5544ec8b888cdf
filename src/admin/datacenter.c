/* GET and POST /triton/v1/datacenter: the settings of the data center. */
#include "admin/admin.h"

#include "base/version.h"
#include "model/failover.h"

#include <errno.h>

static int read_cluster(struct req *r, struct cluster *dc, struct err *e)
{
	auto_view t = { 0 };

	if (api_view(r, &t, e))
		return -1;
	return view_get(&t, &r->arena, STR("m/cluster"), cluster_fields, dc, e) < 0 ? -1 : 0;
}

int admin_datacenter_show(struct req *r, struct err *e)
{
	struct datacenter_settings out = { 0 };
	struct cluster dc = { 0 };

	if (read_cluster(r, &dc, e))
		return -1;
	out.on_partition = on_partition_default(&dc);
	return reply(r, 200, datacenter_settings_fields, &out, e);
}

int admin_datacenter_set(struct req *r, struct err *e)
{
	struct datacenter_settings in = { 0 };
	struct cluster dc = { 0 };

	if (req_json(r, datacenter_settings_fields, &in, e) || read_cluster(r, &dc, e))
		return -1;
	if (dc.records < RECORDS_FAILOVER) /* an older leader would only say "unknown command" */
		return err_set(e, EPERM,
		               "a node runs an older release of triton; finish the upgrade");
	if (api_command(r, CMD_DATACENTER_SET, datacenter_settings_fields, &in, NULL, NULL, e))
		return -1;
	return reply(r, 200, datacenter_settings_fields, &in, e);
}
