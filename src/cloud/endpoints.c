#include "cloud/cloud.h"

#include "admin/door/routes.h"
#include "api/auth/access.h"
#include "base/clock.h"
#include "cloud/fabrics.h"
#include "cloud/machine.h"
#include "cloud/rbac.h"
#include "cloud/client.h"
#include "cloud/invitation.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "model/messages.h"

#include <bearssl.h>
#include <errno.h>

/* HEAD exists for everything, as in the original; the server leaves the body out. */
const struct endpoint cloud_endpoints[] = {
	{ GET | HEAD, "/--ping",                    cloud_ping,            CLOUD_PUBLIC, "", ANY_USER },
	{ GET | HEAD, "/ca.pem",                    cloud_ca,              CLOUD_PUBLIC, "", ANY_USER },
	{ GET | HEAD, "/--client/{platform}",       cloud_client,          CLOUD_PUBLIC, "", ANY_USER },
	{ POST,       "/--invitations/{id}",        cloud_invitation_use,  CLOUD_PUBLIC, "", ANY_USER },
	{ GET | HEAD, "/{account}",                 cloud_account,         0, "", "getaccount" },
	{ GET | HEAD, "/{account}/keys",            cloud_key_list,        0, "", "listkeys" },
	{ GET | HEAD, "/{account}/keys/{key...}",   cloud_key_get,         0, "", "getkey" },
	{ POST,       "/{account}",                 cloud_account_update,  0, "", "updateaccount" },
	{ POST,       "/{account}/keys",            cloud_key_add,         0, "", "createkey" },
	{ DELETE,     "/{account}/keys/{key...}",   cloud_key_delete,      0, "", "deletekey" },
	{ GET | HEAD, "/{account}/limits",          cloud_limits,          0, "", "getaccountlimits" },
	{ GET | HEAD, "/{account}/users",           cloud_rbac_get,        0, "", "listusers" },
	{ POST,       "/{account}/users",           cloud_rbac_put,        0, "", "createuser" },
	{ GET | HEAD, "/{account}/users/{user}",    cloud_rbac_get,        0, "membership", "getuser" },
	{ POST,       "/{account}/users/{user}",    cloud_rbac_put,        0, "", "updateuser" },
	{ DELETE,     "/{account}/users/{user}",    cloud_rbac_delete,     0, "", "deleteuser" },
	{ POST,       "/{account}/users/{user}/change_password", cloud_user_password,   0, "", "changeuserpassword" },
	{ GET | HEAD, "/{account}/users/{user}/keys", cloud_key_list,        0, "", "listuserkeys" },
	{ POST,       "/{account}/users/{user}/keys", cloud_key_add,         0, "", "createuserkey" },
	{ GET | HEAD, "/{account}/users/{user}/keys/{key...}", cloud_key_get,         0, "", "getuserkey" },
	{ DELETE,     "/{account}/users/{user}/keys/{key...}", cloud_user_key_delete, 0, "", "deleteuserkey" },
	{ GET | HEAD, "/{account}/accesskeys", cloud_accesskey_list, 0, "", "listaccesskeys" },
	{ POST,       "/{account}/accesskeys", cloud_accesskey_add, 0, "", "createaccesskey" },
	{ GET | HEAD, "/{account}/accesskeys/{key}", cloud_accesskey_get, 0, "", "getaccesskey" },
	{ DELETE,     "/{account}/accesskeys/{key}", cloud_accesskey_delete, 0, "", "deleteaccesskey" },
	{ GET | HEAD, "/{account}/users/{user}/accesskeys", cloud_accesskey_list, 0, "", "listuseraccesskeys" },
	{ POST,       "/{account}/users/{user}/accesskeys", cloud_accesskey_add, 0, "", "createuseraccesskey" },
	{ GET | HEAD, "/{account}/users/{user}/accesskeys/{key}", cloud_accesskey_get, 0, "", "getuseraccesskey" },
	{ DELETE,     "/{account}/users/{user}/accesskeys/{key}", cloud_accesskey_delete, 0, "", "deleteuseraccesskey" },
	{ GET | HEAD, "/{account}/roles",           cloud_rbac_get,        0, "", "listroles" },
	{ POST,       "/{account}/roles",           cloud_rbac_put,        0, "", "createrole" },
	{ GET | HEAD, "/{account}/roles/{role}",    cloud_rbac_get,        0, "", "getrole" },
	{ POST,       "/{account}/roles/{role}",    cloud_rbac_put,        0, "", "updaterole" },
	{ DELETE,     "/{account}/roles/{role}",    cloud_rbac_delete,     0, "", "deleterole" },
	{ GET | HEAD, "/{account}/policies",        cloud_rbac_get,        0, "", "listpolicies" },
	{ POST,       "/{account}/policies",        cloud_rbac_put,        0, "", "createpolicy" },
	{ GET | HEAD, "/{account}/policies/{policy}", cloud_rbac_get,        0, "", "getpolicy" },
	{ POST,       "/{account}/policies/{policy}", cloud_rbac_put,        0, "", "updatepolicy" },
	{ DELETE,     "/{account}/policies/{policy}", cloud_rbac_delete,     0, "", "deletepolicy" },
	{ GET | HEAD, "/{account}/statements",      cloud_statement_list,  0, "", "liststatements" },
	{ GET | HEAD, "/{account}/statements/{month}", cloud_statement_get,   0, "", "getstatement" },
	{ GET | HEAD, "/{account}/usage",           cloud_usage,           0, "from to", "getusage" },
	{ GET | HEAD, "/{account}/config",          cloud_config_get,      0, "", "getconfig" },
	{ PUT,        "/{account}/config",          cloud_config_set,      0, "", "updateconfig" },
	{ GET | HEAD, "/{account}/images",          cloud_image_list,      0, "name version os type owner public state", "listimages" },
	{ POST,       "/{account}/images",          cloud_image_create,    0, "", "createimagefrommachine" },
	{ GET | HEAD, "/{account}/images/{id}",     cloud_image_get,       0, "", "getimage" },
	{ POST,       "/{account}/images/{id}",     cloud_image_action,    0, "", "{action}image" },
	{ DELETE,     "/{account}/images/{id}",     cloud_image_delete,    0, "", "deleteimage" },
	{ GET | HEAD, "/{account}/networks",        cloud_network_list,    0, "", "listnetworks" },
	{ GET | HEAD, "/{account}/networks/{id}",   cloud_network_get,     0, "", "getnetwork" },
	{ GET | HEAD, "/{account}/networks/{id}/ips", cloud_network_ips,     0, "limit offset", "listnetworkips" },
	{ GET | HEAD, "/{account}/networks/{id}/ips/{ip}", cloud_network_ips,     0, "", "getnetworkip" },
	{ PUT,        "/{account}/networks/{id}/ips/{ip}", cloud_network_ip_update, 0, "", "updatenetworkip" },
	{ GET | HEAD, "/{account}/fabrics/default/vlans", cloud_vlan_list,       0, "", "listfabricvlans" },
	{ POST,       "/{account}/fabrics/default/vlans", cloud_vlan_put,        0, "", "createfabricvlan" },
	{ GET | HEAD, "/{account}/fabrics/default/vlans/{vlan}", cloud_vlan_get,        0, "", "getfabricvlan" },
	{ POST | PUT, "/{account}/fabrics/default/vlans/{vlan}", cloud_vlan_put,        0, "", "updatefabricvlan" },
	{ DELETE,     "/{account}/fabrics/default/vlans/{vlan}", cloud_vlan_delete,     0, "", "deletefabricvlan" },
	{ GET | HEAD, "/{account}/fabrics/default/vlans/{vlan}/networks", cloud_network_list,    0, "", "listfabricnetworks" },
	{ POST,       "/{account}/fabrics/default/vlans/{vlan}/networks", cloud_network_create,  0, "", "createfabricnetwork" },
	{ GET | HEAD, "/{account}/fabrics/default/vlans/{vlan}/networks/{id}", cloud_network_get,     0, "", "getfabricnetwork" },
	{ DELETE,     "/{account}/fabrics/default/vlans/{vlan}/networks/{id}", cloud_network_delete,  0, "", "deletefabricnetwork" },
	{ GET | HEAD, "/{account}/machines",        cloud_machine_list,    0, "name state image memory type brand docker tags tombstone credentials limit offset", "listmachines" },
	{ POST,       "/{account}/machines",        cloud_machine_create,  0, "", "createmachine" },
	{ GET | HEAD, "/{account}/machines/{id}",   cloud_machine_get,     0, "credentials", "getmachine" },
	{ POST,       "/{account}/machines/{id}",   cloud_machine_action,  0, "", "{action}machine" },
	{ DELETE,     "/{account}/machines/{id}",   cloud_machine_delete,  0, "", "deletemachine" },
	{ GET | HEAD, "/{account}/machines/{id}/audit", cloud_audit,           0, "", "machineaudit" },
	{ GET | HEAD, "/{account}/machines/{id}/snapshots", cloud_snapshot_list, 0, "", "listmachinesnapshots" },
	{ POST,       "/{account}/machines/{id}/snapshots", cloud_snapshot_create, 0, "", "createmachinesnapshot" },
	{ GET | HEAD, "/{account}/machines/{id}/snapshots/{name}", cloud_snapshot_get, 0, "", "getmachinesnapshot" },
	{ POST,       "/{account}/machines/{id}/snapshots/{name}", cloud_snapshot_start, 0, "", "startmachinefromsnapshot" },
	{ DELETE,     "/{account}/machines/{id}/snapshots/{name}", cloud_snapshot_delete, 0, "", "deletemachinesnapshot" },
	{ GET | HEAD, "/{account}/machines/{id}/tags", cloud_tags, 0, "", "listmachinetags" },
	{ POST,       "/{account}/machines/{id}/tags", cloud_tags, 0, "", "addmachinetags" },
	{ PUT,        "/{account}/machines/{id}/tags", cloud_tags, 0, "", "replacemachinetags" },
	{ DELETE,     "/{account}/machines/{id}/tags", cloud_tags, 0, "", "deletemachinetags" },
	{ GET | HEAD, "/{account}/machines/{id}/tags/{key...}", cloud_tags, 0, "", "getmachinetag" },
	{ DELETE,     "/{account}/machines/{id}/tags/{key...}", cloud_tags, 0, "", "deletemachinetag" },
	{ GET | HEAD, "/{account}/machines/{id}/metadata", cloud_metadata, 0, "credentials", "listmachinemetadata" },
	{ POST,       "/{account}/machines/{id}/metadata", cloud_metadata, 0, "credentials", "updatemachinemetadata" },
	{ DELETE,     "/{account}/machines/{id}/metadata", cloud_metadata, 0, "credentials", "deleteallmachinemetadata" },
	{ GET | HEAD, "/{account}/machines/{id}/metadata/{key...}", cloud_metadata, 0, "credentials", "getmachinemetadata" },
	{ DELETE,     "/{account}/machines/{id}/metadata/{key...}", cloud_metadata, 0, "credentials", "deletemachinemetadata" },
	{ GET | HEAD, "/{account}/machines/{id}/nics", cloud_nic_list,        0, "", "listnics" },
	{ POST,       "/{account}/machines/{id}/nics", cloud_nic_add,         0, "", "addnic" },
	{ GET | HEAD, "/{account}/machines/{id}/nics/{mac}", cloud_nic_get,         0, "", "getnic" },
	{ DELETE,     "/{account}/machines/{id}/nics/{mac}", cloud_nic_remove,      0, "", "removenic" },
	{ GET | HEAD, "/{account}/machines/{id}/disks", cloud_disk_list, 0, "", "listmachinedisks" },
	{ POST,       "/{account}/machines/{id}/disks", cloud_disk_add, 0, "", "createmachinedisk" },
	{ GET | HEAD, "/{account}/machines/{id}/disks/{disk}", cloud_disk_get, 0, "", "getmachinedisk" },
	{ POST,       "/{account}/machines/{id}/disks/{disk}", cloud_disk_resize, 0, "", "resizemachinedisk" },
	{ DELETE,     "/{account}/machines/{id}/disks/{disk}", cloud_disk_delete, 0, "", "deletemachinedisk" },
	{ GET,        "/{account}/machines/{id}/vnc", cloud_vnc, 0, "", "execmachine" },
	{ GET | HEAD, "/{account}/machines/{id}/fwrules", cloud_fwrule_list,     0, "", "listmachinefirewallrules" },
	{ GET | HEAD, "/{account}/volumesizes",     cloud_volume_sizes,    0, "type", ANY_USER },
	{ GET | HEAD, "/{account}/volumes",         cloud_volume_list,     0, "name size state type predicate", "listvolumes" },
	{ POST,       "/{account}/volumes",         cloud_volume_create,   0, "", "createvolume" },
	{ GET | HEAD, "/{account}/volumes/{volume}", cloud_volume_get,     0, "", "getvolume" },
	{ DELETE,     "/{account}/volumes/{volume}", cloud_volume_delete,  0, "", "deletevolume" },
	{ GET | HEAD, "/{account}/fwrules",         cloud_fwrule_list,     0, "", "listfirewallrules" },
	{ POST,       "/{account}/fwrules",         cloud_fwrule_put,      0, "", "createfirewallrule" },
	{ GET | HEAD, "/{account}/fwrules/{rule}",  cloud_fwrule_get,      0, "", "getfirewallrule" },
	{ POST,       "/{account}/fwrules/{rule}",  cloud_fwrule_put,      0, "", "updatefirewallrule" },
	{ DELETE,     "/{account}/fwrules/{rule}",  cloud_fwrule_delete,   0, "", "deletefirewallrule" },
	{ POST,       "/{account}/fwrules/{rule}/enable", cloud_fwrule_switch,   0, "", "enablefirewallrule" },
	{ POST,       "/{account}/fwrules/{rule}/disable", cloud_fwrule_switch,   0, "", "disablefirewallrule" },
	{ GET | HEAD, "/{account}/fwrules/{rule}/machines", cloud_fwrule_machines, 0, "", "listfirewallrulemachines" },
	{ POST,       "/{account}/machines/{id}/migrate", cloud_migrate,     0, "", NULL },
	{ GET | HEAD, "/{account}/migrations",      cloud_migration_list,  0, "", NULL },
	{ GET | HEAD, "/{account}/migrations/{id}", cloud_migration_get,   0, "", NULL },
	{ GET,        "/{account}/changefeed",      cloud_changefeed,      0, "", "listmachines" },
	{ POST,       "/{account}/portal",          admin_portal_link,     0, "seconds", ANY_USER },
	{ GET | HEAD, "/{account}/services",        cloud_services,        0, "", ANY_USER },
	{ GET | HEAD, "/{account}/packages",        cloud_package_list,    0, "name memory disk swap lwps vcpus version group", ANY_USER },
	{ GET | HEAD, "/{account}/packages/{name}", cloud_package_get,     0, "", ANY_USER },
	{ GET | HEAD, "/{account}/datacenters",     cloud_datacenter_list, 0, "", ANY_USER },
	{ GET | HEAD, "/{account}/datacenters/{name}", cloud_datacenter_get, 0, "", ANY_USER },
	{ 0 }
};

static void headers(struct req *r, struct buf *b)
{
	int major = cloud_version(r);

	buf_printf(b, "Server: cloudapi/%s\r\nApi-Version: %s\r\nRequest-Id: %s\r\nResponse-Time: %lld\r\n", CLOUD_RELEASE,
		   major == 7 ? "7.3.0" : major == 8 ? "8.0.0" : CLOUD_VERSION, r->id,
		   (long long)(clock_mono_ns() - r->start_ns) / 1000000);
	buf_printf(b, "Triton-Datacenter-Name: %.*s\r\n", STR_ARG(cloud_of(r)->datacenter));
}

/* Where the original differs from the Docker API. */
static const struct { int error, status; const char *code; } errors[] = {
	{ EINVAL, 409, "InvalidArgument" }, { EEXIST, 409, "InvalidArgument" }, { EADDRINUSE, 409, "InvalidArgument" },
	{ ENODATA, 409, "MissingParameter" }, { E2BIG, 413, "RequestTooLarge" }, { ENOSPC, 503, "InsufficientCapacity" },
	{ ENOTSUP, 501, "NotImplemented" },
};

static int status_of(int error)
{
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++)
		if (errors[i].error == error)
			return errors[i].status;
	return http_status_of(error);
}

static const char *code_of(int status, const struct err *e)
{
	static const struct { int status; const char *code; } codes[] = {
		{ 400, "InvalidArgument" }, { 401, "InvalidCredentials" }, { 403, "NotAuthorized" }, { 404, "ResourceNotFound" },
		{ 405, "BadMethod" }, { 408, "RequestTimeout" }, { 409, "InUseError" }, { 413, "RequestTooLarge" },
		{ 449, "InvalidVersion" }, { 503, "ServiceUnavailable" },
	};

	if (e->code == EBUSY && str_starts(str_of(e->msg), STR(INSTANCE_PROTECTED)))
		return "CannotDestroyMachineError";
	if (e->code == ENOENT && str_ends(str_of(e->msg), STR(MSG_NO_SUCH_VOLUME)))
		return "VolumeNotFound";
	for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++)
		if (errors[i].error == e->code && errors[i].status == status)
			return errors[i].code;
	for (size_t i = 0; i < sizeof(codes) / sizeof(codes[0]); i++)
		if (codes[i].status == status)
			return codes[i].code;
	return status < 500 ? "BadRequest" : "InternalError";
}

void cloud_error_body(struct req *r, int status, const struct err *e, struct buf *b)
{
	buf_printf(b, "{\"code\":\"%s\",\"message\":", code_of(status, e));
	/* What went wrong inside is for the log, not for the network. */
	json_quote(b, status == 500 ? arena_printf(&r->arena, "an internal error happened (request %s)", r->id) : str_of(e->msg));
	buf_puts(b, "}\n");
}

struct listener cloud_listener(struct api *c, int fd, const struct tls_identity *tls)
{
	return (struct listener){
		.name = "cloudapi", .fd = fd, .tls = tls, .endpoints = cloud_endpoints, .authorize = cloud_authorize, .headers = headers,
		.error_body = cloud_error_body, .status_of = status_of, .ctx = (void *)c,
	};
}

int cloud_reply(struct req *r, int status, struct str json, struct err *e)
{
	br_md5_context md5;
	uint8_t sum[br_md5_SIZE];

	br_md5_init(&md5);
	br_md5_update(&md5, json.p, json.n);
	br_md5_out(&md5, sum);
	reply_header(r, "Content-MD5", base64_encode(&r->arena, str_make(sum, sizeof(sum))));
	return reply_text(r, status, "application/json", json, e);
}

int cloud_reply_buf(struct req *r, int status, const struct buf *b, struct err *e)
{
	return buf_ok(b) ? cloud_reply(r, status, buf_as_str(b), e) : err_set(e, EINVAL, "the answer is too long; use a filter or a lower limit");
}

int cloud_reply_status(struct req *r, int status, const struct field *f, const void *in, struct err *e)
{
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);

	json_encode(b, f, in);
	return cloud_reply_buf(r, status, b, e);
}

int cloud_reply_object(struct req *r, const struct field *f, const void *in, struct err *e)
{
	return cloud_reply_status(r, 200, f, in, e);
}

int cloud_reply_list(struct req *r, const struct field *f, void *v, size_t n, size_t size, struct err *e)
{
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);

	json_encode_list(b, f, size, &(struct field_list){ v, n });
	return cloud_reply_buf(r, 200, b, e);
}

void cloud_page_headers(struct req *r, size_t count, size_t limit)
{
	reply_header(r, "X-Resource-Count", arena_printf(&r->arena, "%zu", count));
	reply_header(r, "X-Query-Limit", arena_printf(&r->arena, "%zu", limit));
}

int cloud_command(struct req *r, int cmd, const struct field *f, const void *in, struct err *e)
{
	return api_command(r, cmd, f, in, NULL, NULL, e);
}

int cloud_bad_reference(struct err *e)
{
	if (e->code == ENOENT)
		e->code = EINVAL;
	return -1;
}
