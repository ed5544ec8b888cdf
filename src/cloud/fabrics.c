#include "cloud/fabrics.h"

#include "base/ip.h"
#include "cloud/rbac.h"

#include <errno.h>

#define RESOLVERS_MAX 3

DEFINE_LIST(vlans, struct fabric_vlan);

static int vlans_read(struct req *r, struct vlans *all, struct err *e)
{
	struct arena *a = &r->arena;

	if (api_list(r, key_prefix(a, KEY_VLAN, who(r)->login), fabric_vlan_fields, sizeof *all->v,
	             all, e))
		return -1;
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].id == VLAN_DEFAULT)
			return 0;
	ARENA_APPEND(a, all,
	             (struct fabric_vlan){ .id = VLAN_DEFAULT, .name = STR("My-Fabric-VLAN") });
	return 0;
}

int cloud_vlan_of(struct req *r, struct fabric_vlan *out, struct err *e)
{
	struct str ref = req_var(r, "vlan");
	struct vlans all = { 0 };
	int64_t id;

	*out = (struct fabric_vlan){ 0 };
	if (str_to_i64(ref, &id) && vlans_read(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].id == id) {
			*out = all.v[i];
			return 0;
		}
	return err_set(e, ENOENT, "VLAN %.*s does not exist", STR_ARG(str_head(ref, 64)));
}

int cloud_vlan_list(struct req *r, struct err *e)
{
	struct vlans all = { 0 };

	if (vlans_read(r, &all, e))
		return -1;
	return cloud_reply_list(r, fabric_vlan_fields, all.v, all.n, sizeof *all.v, e);
}

int cloud_vlan_get(struct req *r, struct err *e)
{
	struct fabric_vlan vlan;

	return cloud_vlan_of(r, &vlan, e) ?: cloud_reply_object(r, fabric_vlan_fields, &vlan, e);
}

int cloud_vlan_put(struct req *r, struct err *e)
{
	struct vlan_put in = { .create = !req_var(r, "vlan").n };
	struct pairs given = { 0 };
	struct params p;

	if (params_read(r, &p, e) || cloud_details_read(&p, "name description", &given, e) ||
	    (!in.create && cloud_vlan_of(r, &in.vlan, e)))
		return -1;
	if (in.create && param_required(&p, "vlan_id").n)
		in.vlan.id = param_int(&p, "vlan_id", 0, 0, VLAN_ID_MAX);
	if (in.create || pairs_get(&given, STR("name")))
		in.vlan.name = param_required(&p, "name");
	if (pairs_get(&given, STR("description")))
		in.vlan.description = param_text(&p, "description");
	if (params_check(&p, e) || cloud_command(r, CMD_VLAN_PUT, vlan_put_fields, &in, e))
		return -1;
	return cloud_reply_status(r, in.create ? 201 : 202, fabric_vlan_fields, &in.vlan, e);
}

int cloud_vlan_delete(struct req *r, struct err *e)
{
	struct fabric_vlan vlan;

	if (cloud_vlan_of(r, &vlan, e) ||
	    cloud_command(r, CMD_VLAN_REMOVE, fabric_vlan_fields, &vlan, e))
		return -1;
	return reply_empty(r, 204, e);
}

static int resolvers_read(struct params *p, struct strs *out, struct err *e)
{
	*out = param_list(p, "resolvers");
	for (size_t i = 0; i < out->n; i++) {
		struct ip ip;

		out->v[i] = scalar_text(p->a, out->v[i]);
		if (i == RESOLVERS_MAX || !ip_parse(out->v[i], &ip))
			return err_set(e, EINVAL, "resolvers must be at most %d IP addresses",
			               RESOLVERS_MAX);
	}
	return 0;
}

int cloud_network_create(struct req *r, struct err *e)
{
	struct network in = { 0 }, made = { 0 };
	struct pairs description = { 0 };
	struct fabric_vlan vlan;
	struct params p;

	if (params_read(r, &p, e) || cloud_vlan_of(r, &vlan, e) ||
	    resolvers_read(&p, &in.resolvers, e) ||
	    cloud_details_read(&p, "description", &description, e))
		return -1;
	params_unsupported(&p, "routes");
	in.vlan = vlan.id;
	in.name = param_required(&p, "name");
	in.subnet = param_required(&p, "subnet");
	in.first_ip = param_required(&p, "provision_start_ip");
	in.last_ip = param_required(&p, "provision_end_ip");
	in.gateway = param_text(&p, "gateway");
	in.description = description.n ? description.v[0].val : STR_NONE;
	in.internal = param_text(&p, "internet_nat").n && !param_bool(&p, "internet_nat");
	if (params_check(&p, e))
		return -1;
	if (api_command(r, CMD_NETWORK_CREATE, network_fields, &in, network_fields, &made, e) == 0)
		return cloud_network_reply(r, 201, &made, e);
	if (e->code == EPERM) /* Docker's status for a subnet that overlaps */
		e->code = EINVAL;
	return -1;
}

int cloud_network_delete(struct req *r, struct err *e)
{
	struct network n;

	if (cloud_network_of(r, &n, e))
		return -1;
	if (str_eq(n.id, cloud_caller(r)->default_network))
		return err_set(e, EBUSY, "%.*s is the default network; choose another one first",
		               STR_ARG(n.name));
	if (cloud_command(r, CMD_NETWORK_REMOVE, by_id_fields, &(struct by_id){ n.id }, e) == 0)
		return reply_empty(r, 204, e);
	if (e->code == EPERM) /* Docker's status for a network in use */
		e->code = EBUSY;
	return -1;
}

int cloud_network_ip_update(struct req *r, struct err *e)
{
	struct reservation in = { .ip = req_var(r, "ip") };
	struct network n;
	struct params p;

	if (params_read(r, &p, e) || cloud_network_of(r, &n, e))
		return -1;
	in.network = n.id;
	in.reserved = param_required(&p, "reserved").n && param_bool(&p, "reserved");
	if (params_check(&p, e) ||
	    cloud_command(r, CMD_ADDRESS_RESERVE, reservation_fields, &in, e))
		return -1;
	return cloud_network_ips(r, e);
}
