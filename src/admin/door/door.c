/* Switching the door on and off. It is a service of the account `operator`, on a network of its
 * own. */
#include "admin/door/routes.h"

#include "api/network/network_request.h"
#include "api/service/services.h"
#include "base/ip.h"
#include "codec/base64.h"
#include "codec/crypto/sha256.h"
#include "codec/crypto/x509.h"
#include "codec/json_format.h"
#include "codec/text.h"
#include "model/door/door_dns.h"
#include "model/messages.h"
#include "model/service/secrets_key.h"
#include "overlay/plan.h"
#include "store/service/routes.h"

#include <errno.h>
#include <sys/param.h>

#define CONNECTION_BYTES (50 << 10)
#define SETTING_MAX      256
#define ACME_CA_MAX      (32 << 10)

static struct str door_spec(struct arena *a, const struct door *door)
{
	long long connections = door->connections ?: DOOR_CONNECTIONS,
		  files = 2 * connections + DOOR_SPARE_FILES;
	bool has_address = door->address.n;
	/* An old and a new door can share a node's ports, but not an address. */
	const char *order = has_address ? "stop-first" : "start-first";

	return json_format(
		a,
		"{'Name':'" DOOR_NAME "','Mode':{'%s':{}},'TaskTemplate':{"
		"'Networks':[{'Target':'" DOOR_NAME "'}],"
		"'Placement':{'Constraints':['node.role==manager']}," /* it has all keys */
		"'Resources':{'Limits':{'MemoryBytes':%lld}},"
		"'RestartPolicy':{'Delay':200000000},"
		"'ContainerSpec':{'Image':'" DOOR_IMAGE "','Command':['/triton','door-agent'],"
		"'Labels':{'" LABEL_DOOR "':''},'ReadOnly':true,"
		"'Mounts':[{'Type':'tmpfs','Target':'/run','TmpfsOptions':{'Mode':493}}],"
		"'Sysctls':{'net.ipv4.tcp_retries2':'5'}," /* gives up on a dead node in 13 s */
		"'Privileges':{'NoNewPrivileges':true},"
		"'Ulimits':[{'Name':'nofile','Soft':%lld,'Hard':%lld}],"
		"'Healthcheck':{'Test':['CMD','/triton','door-agent','ready'],"
		"'Interval':600000000000,'StartPeriod':600000000000,'StartInterval':200000000}}},"
		"'UpdateConfig':{'FailureAction':'rollback','Monitor':1000000000,'Order':'%s'},"
		"'RollbackConfig':{'Order':'%s'}}",
		has_address ? "Replicated" : "Global",
		door->connections ? MAX(connections * CONNECTION_BYTES, 1 << 30) : 0, files, files,
		order, order);
}

/* Whichever operator asks. */
static int act_as_operator(struct req *r, struct door *door, struct err *e)
{
	struct principal *p = arena_new(&r->arena, struct principal);
	auto_view t = { 0 };

	*p = (struct principal){ .login = STR(OPERATOR_ACCOUNT), .operator_ = true, .local = true };
	r->principal = p;
	if (api_view(r, &t, e))
		return -1;
	return door_read(&t, &r->arena, door, e);
}

/* --- settings --- */

int acme_account_make(struct req *r, struct str *sealed_key, struct str *thumbprint, struct err *e)
{
	struct arena *a = &r->arena;
	struct buf pem = BUF_INIT(4096);
	auto_privkey key = { 0 };
	unsigned char digest[32];
	struct sha256 sum;
	struct str jwk;
	int rc;

	privkey_generate_p256(a, &key);
	jwk = json_format(a, "{'crv':'P-256','kty':'EC','x':'%s','y':'%s'}",
	                  base64_encode_url(a, str_make(key.pub.q.p + 1, 32)).p,
	                  base64_encode_url(a, str_make(key.pub.q.p + 33, 32)).p);
	sha256_init(&sum);
	sha256_add(&sum, jwk.p, jwk.n);
	sha256_end(&sum, digest);
	*thumbprint = base64_encode_url(a, str_make(digest, sizeof digest));
	rc = privkey_ec_pem(&key, &pem, e)
	             ?: secret_seal(a, api_of(r)->sealer, buf_as_str(&pem), sealed_key, e);
	buf_wipe(&pem);
	return rc;
}

static void merge(struct str *setting, struct str given)
{
	if (given.n)
		*setting = str_is(given, "none") ? STR_NONE : given;
}

static bool is_word(struct str text)
{
	for (size_t i = 0; i < text.n; i++)
		if (text.p[i] <= ' ' || text.p[i] > '~')
			return false;
	return text.n <= SETTING_MAX;
}

static int binding_seal(struct req *r, struct str given, struct str *out, struct err *e)
{
	struct str text = text_value(given), id, key;

	if (!given.n || str_is(given, "none")) {
		*out = given;
		return 0;
	}
	while (str_ends(text, STR("="))) /* uacme takes no padding */
		text.n--;
	if (!is_word(text) || !str_cut(text, ':', &id, &key) || !id.n || !key.n)
		return err_set(e, EINVAL, "--acme-eab takes a file with one line, KEYID:KEY");
	return secret_seal(&r->arena, api_of(r)->sealer, text, out, e);
}

static bool is_of_containers(struct cidr subnet)
{
	struct str range =
		subnet.ip.family == 6 ? STR(OVERLAY_UPLINKS6 "/96") : STR(OVERLAY_UPLINKS);
	struct cidr uplinks;

	return cidr_parse(range, &uplinks) && subnet.bits >= uplinks.bits &&
	       cidr_has(uplinks, subnet.ip);
}

static int proxies_merge(struct req *r, struct str given, struct str *out, struct err *e)
{
	struct strs subnets = { 0 };
	struct cidr subnet;
	struct str one;

	if (!given.n || str_is(given, "none")) {
		merge(out, given);
		return 0;
	}
	while (text_list_next(&given, &one)) {
		if (!cidr_or_ip_parse(one, &subnet))
			return err_set(e, EINVAL,
			               "--trusted-proxy: \"%.*s\" is not an address, or a subnet "
			               "such as 192.0.2.0/24",
			               STR_ARG(str_head(one, 80)));
		if (is_of_containers(subnet))
			return err_set(e, EINVAL,
			               "--trusted-proxy: containers of any account come from %.*s; "
			               "give the proxy an address of a pool",
			               STR_ARG(one));
		if (!subnet.bits)
			return err_set(
				e, EINVAL,
				"--trusted-proxy: with %.*s any client could pass every allow "
				"list; name the proxy's addresses",
				STR_ARG(one));
		strs_add(&r->arena, &subnets, one);
	}
	*out = strs_join(&r->arena, &subnets, ',');
	if (!subnets.n || out->n > DOOR_PROXIES_MAX)
		return err_set(e, EINVAL,
		               "--trusted-proxy takes up to %d characters of subnets, or none",
		               DOOR_PROXIES_MAX);
	return 0;
}

static int settings_merge(struct req *r, const struct door_request *in, struct door *door,
                          struct err *e)
{
	struct str der;
	struct ip ip;

	if (!door->account_key.n)
		door->acme = STR(ACME_DEFAULT);
	merge(&door->address, in->address);
	merge(&door->domain, in->domain);
	merge(&door->dns_name, in->dns_name);
	merge(&door->acme, in->acme);
	merge(&door->acme_ca, in->acme_ca);
	merge(&door->email, in->email);
	if (str_is(in->connections, "none"))
		door->connections = 0;
	else if (in->connections.n && (!str_to_i64(in->connections, &door->connections) ||
	                               door->connections < 64 || door->connections > 500000))
		return err_set(e, EINVAL,
		               "--connections takes a number from 64 to 500000, or none");
	if (door->address.n && (!ip_parse(door->address, &ip) || ip.family != 4))
		return err_set(
			e, EINVAL,
			"--address takes a free IPv4 address of a pool; see `triton network list`");
	if (door->domain.n && door_name_parse(&r->arena, door->domain, &door->domain, e))
		return err_wrap(e, "--domain");
	if (door->dns_name.n && door_dns_name_parse(&r->arena, door->dns_name, &door->dns_name, e))
		return err_wrap(e, "--dns");
	if (door->acme.n && (!is_word(door->acme) || !str_starts(door->acme, STR("https://"))))
		return err_set(e, EINVAL,
		               "--acme takes the https URL of an ACME directory, or none");
	if (door->email.n && (!is_word(door->email) || str_find(door->email, '@') < 1))
		return err_set(e, EINVAL, "--email takes one address, or none");
	if (in->email.n && str_is(door->acme, ACME_DEFAULT) && door_contact_is_example(door->email))
		return err_set(e, EINVAL,
		               "Let's Encrypt refuses the contact %.*s; give an address of your "
		               "own, or --email none",
		               STR_ARG(door->email));
	if (door->acme_ca.n &&
	    (door->acme_ca.n > ACME_CA_MAX || x509_from_pem(&r->arena, door->acme_ca, &der, e)))
		return err_set(e, EINVAL, "--acme-ca takes up to %d KiB of certificates in PEM",
		               ACME_CA_MAX >> 10);
	if (proxies_merge(r, in->proxies, &door->proxies, e))
		return -1;
	if (!door->account_key.n && acme_account_make(r, &door->account_key, &door->thumbprint, e))
		return -1;
	return binding_seal(r, in->acme_eab, &door->binding, e);
}

/* --- the service --- */

struct parts {
	bool image, network;
	struct service service; /* id empty: none */
};

static int parts_find(struct req *r, struct parts *out, struct err *e)
{
	struct networks all = { 0 };
	auto_view t = { 0 };

	*out = (struct parts){ 0 };
	if (api_view(r, &t, e) ||
	    view_list(&t, &r->arena, STR(KEY_NETWORK "/" OPERATOR_ACCOUNT "/"), network_fields,
	              sizeof *all.v, &all, e))
		return -1;
	out->image = view_count(&t, STR(KEY_IMAGE_TAG "/" OPERATOR_ACCOUNT "/" DOOR_IMAGE)) != 0;
	out->network = network_pick(&all, STR(DOOR_NAME), e) != NULL;
	return service_find(r, &t, STR(DOOR_NAME), &out->service, e) && e->code != ENOENT ? -1 : 0;
}

static int service_put(struct req *r, const struct door *door, const struct parts *has,
                       struct err *e)
{
	struct network_request network = { .name = STR(DOOR_NAME) };
	struct str id, spec = door_spec(&r->arena, door);
	struct service_request q;

	if ((!has->network && api_network_create(r, &network, &(struct network){ 0 }, e)) ||
	    service_decode(&r->arena, spec, &q, e))
		return -1;
	if (door->address.n)
		q.create.host.port_bindings.json =
			json_format(&r->arena,
		                    "{'80/tcp':[{'HostIp':'%.*s','HostPort':'80'}],"
		                    "'443/tcp':[{'HostIp':'%.*s','HostPort':'443'}]}",
		                    STR_ARG(door->address), STR_ARG(door->address));
	return api_service_put(r, has->service.id.n ? &has->service : NULL, has->service.version,
	                       &q, &(struct pull_call){ 0 }, &id, e);
}

static int door_save(struct req *r, const struct door *door, struct err *e)
{
	return api_command(r, CMD_DOOR_SET, door_fields, door, NULL, NULL, e);
}

static int address_check(struct req *r, struct str address, struct err *e)
{
	auto_view t = { 0 };

	if (!address.n)
		return 0;
	if (api_view(r, &t, e))
		return -1;
	return door_address_is_pooled(&t, address)
	               ? 0
	               : err_set(e, EINVAL, "%.*s is in no address pool; see `triton network list`",
	                         STR_ARG(address));
}

int admin_door_enable(struct req *r, struct err *e)
{
	struct door_request in = { 0 };
	struct door was, door;
	struct parts has;

	if (req_json(r, door_request_fields, &in, e) || act_as_operator(r, &was, e) ||
	    parts_find(r, &has, e))
		return -1;
	door = was;
	door.enabled = true;
	if (settings_merge(r, &in, &door, e) || address_check(r, door.address, e))
		return -1;
	if (!has.image)
		return err_set(e, ENOTSUP,
		               "the door's image " MSG_NO_SYSTEM_IMAGE
		               "; run this on a manager that has "
		               "the package, or give `triton system add` the file "
		               "triton-door-ARCH.tar.gz of a release, or that of `make door`");
	if (has.service.id.n && !str_eq(was.address, door.address))
		return err_set(e, EBUSY,
		               "the door's address cannot change while it runs; run `triton door "
		               "disable` first");
	/* Saving makes failed orders due, which a door that is to be replaced must not take. */
	if (has.service.id.n && was.enabled)
		return service_put(r, &door, &has, e) || door_save(r, &door, e)
		               ? -1
		               : reply_empty(r, 204, e);
	if (door_save(r, &door, e))
		return -1;
	if (service_put(r, &door, &has, e) == 0)
		return reply_empty(r, 204, e);
	door.enabled = was.enabled;
	door_save(r, &door, &(struct err){ 0 });
	return -1;
}

int admin_door_disable(struct req *r, struct err *e)
{
	struct parts has;
	struct door door;

	if (act_as_operator(r, &door, e) || parts_find(r, &has, e) ||
	    (has.service.id.n && api_service_remove(r, &has.service, e)))
		return -1;
	if (door.enabled) {
		door.enabled = false;
		if (door_save(r, &door, e))
			return -1;
	}
	return reply_empty(r, 204, e);
}

int admin_door_certificate(struct req *r, struct err *e)
{
	struct str name = req_var(r, "name");
	struct door door;

	if (act_as_operator(r, &door, e))
		return -1;
	door.api_name = STR_NONE;
	if (!str_is(name, "none") && door_name_parse(&r->arena, name, &door.api_name, e))
		return -1;
	if (door.api_name.n && !(door.enabled && door.acme.n))
		return err_set(e, ENOTSUP,
		               "the door orders that certificate; run `triton door enable` first, "
		               "with ACME");
	return door_save(r, &door, e) ?: reply_empty(r, 204, e);
}

/* --- domains --- */

int admin_domains(struct req *r, struct err *e)
{
	struct domain_list out = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) ||
	    domains_read(&t, &r->arena, req_query(r, "account"), &out.domains, e))
		return -1;
	view_end(&t);
	return reply(r, 200, domain_list_fields, &out, e);
}

int admin_domain_change(struct req *r, struct err *e)
{
	struct domain_change in = { .account = req_var(r, "login"),
		                    .remove = str_is(r->head.method, "DELETE") };

	if (door_name_parse(&r->arena, req_var(r, "domain"), &in.domain, e) ||
	    api_command(r, CMD_DOMAIN_CHANGE, domain_change_fields, &in, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}
