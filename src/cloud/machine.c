/* Finding a machine, and the object that describes it. */
#include "cloud/machine.h"

#include "api/project/projects.h"
#include "base/clock.h"
#include "codec/crypto/sha256.h"
#include "codec/json_format.h"
#include "model/container/vm.h"
#include "model/network/cns.h"
#include "model/network/firewall.h"
#include "model/network/pool.h"
#include "store/account/root_keys.h"
#include "store/view_records.h"

#include <errno.h>
#include <signal.h>

#define DNS_LABEL_BYTES 63
#define EARLY_EXIT_NS   (5 * NS_PER_SECOND)

int machine_load(struct view_txn *t, struct arena *a, struct str key, struct machine *m,
                 struct err *e)
{
	struct container *c = &m->c;
	struct node node = { 0 };
	struct pool pool = { 0 };
	struct str unused;
	int guarded;

	*m = (struct machine){ .deleted = key.p[0] == 'L' };
	if (view_get(t, a, key, container_fields, c, e) < 0 ||
	    view_get(t, a, key_make(a, KEY_INSTANCE, c->account, c->id), instance_fields, &m->i,
	             e) < 0 ||
	    root_keys_read(t, a, c, &m->i, &m->root_keys, e) ||
	    view_get(t, a, key_make(a, KEY_NODE, c->node), node_fields, &node, e) < 0)
		return -1;
	if (c->own.pool.n &&
	    view_get(t, a, key_make(a, KEY_POOL, c->own.pool), pool_fields, &pool, e) < 0)
		return -1;
	m->pool_id = pool.id;
	m->offline = node_is_lost(&node);
	m->node_name = node.name;
	guarded = view_get_raw(t, a, key_make(a, KEY_GUARDED, c->account, c->id), &unused, e);
	m->firewall = guarded > 0;
	return guarded < 0 ? -1 : 0;
}

/* Leaves `*key` alone when no id begins with `digits`. */
static int key_find(struct req *r, struct view_txn *t, const char *kind, struct str digits,
                    struct str *key, struct err *e)
{
	struct str prefix = key_make(&r->arena, kind, who(r)->login, digits);
	struct pair first;
	int found = view_first(t, prefix, prefix, &first, e);

	if (found > 0)
		*key = arena_str(&r->arena, first.key);
	return found < 0 ? -1 : 0;
}

int machine_find(struct req *r, struct str ref, struct machine *m, struct err *e)
{
	auto_view t = { 0 };
	struct str digits = uuid_digits(&r->arena, ref), key = STR_NONE;
	struct container named = { 0 };
	struct cluster dc = { 0 };

	if (api_view(r, &t, e) || (digits.n && (key_find(r, &t, KEY_TOMBSTONE, digits, &key, e) ||
	                                        key_find(r, &t, KEY_CONTAINER, digits, &key, e))))
		return -1;
	if (!key.n) {
		if (container_find(r, &t, ref, &named, e))
			return -1;
		key = key_make(&r->arena, KEY_CONTAINER, named.account, named.id);
	}
	if (machine_load(&t, &r->arena, key, m, e) || view_cluster(&t, &r->arena, &dc, e) < 0)
		return -1;
	view_end(&t);
	m->zone = arena_printf(&r->arena, "%.*s.%.*s", STR_ARG(dc.name), STR_ARG(dc.suffix));
	if (!m->deleted)
		return 0;
	machine_reply(r, 410, m, e);
	return err_set(e, ENOENT, "instance %.*s is deleted", STR_ARG(m->c.name));
}

int machine_of(struct req *r, struct machine *m, struct err *e)
{
	return machine_find(r, req_var(r, "id"), m, e);
}

const char *machine_state(const struct machine *m)
{
	const struct container *c = &m->c;

	if (m->deleted)
		return "deleted";
	if (m->offline)
		return "offline";
	if (c->want == WANT_REMOVED)
		return "stopping";
	if (c->is_system && c->want == WANT_RUNNING && !m->i.booted)
		return "provisioning";
	if (c->is_system && c->status == STATUS_RESTARTING)
		return "running"; /* a reboot */
	if (container_is_running(c))
		return c->want == WANT_RUNNING ? "running" : "stopping";
	if (!c->started.ns && c->want == WANT_RUNNING)
		return "provisioning";
	if (c->status == STATUS_DEAD || (!c->started.ns && c->error.n))
		return "failed";
	/* A client that waits for a new instance ends only at "running" or "failed". */
	if (m->i.provisioned && c->start_gen == 1 && !c->stopped_by_user &&
	    ((c->is_system && !m->i.booted) ||
	     (c->exits == 1 && c->finished.ns - c->started.ns < EARLY_EXIT_NS)))
		return "failed";
	return "stopped";
}

struct pairs machine_tags(struct arena *a, const struct machine *m)
{
	struct pairs tags = instance_tags(a, &m->i, &m->c.config.labels), fixed;

	if (m->i.provisioned || m->deleted)
		return tags;
	fixed = pairs_except(a, &m->c.config.labels, &tags);
	for (size_t i = 0; i < fixed.n; i++)
		pairs_add(a, &tags, arena_printf(a, "docker:label:%.*s", STR_ARG(fixed.v[i].key)),
		          scalar_quote(a, fixed.v[i].val));
	pairs_add(a, &tags, STR("sdc_docker"), STR("true"));
	return tags;
}

struct pairs machine_metadata(struct arena *a, const struct machine *m, bool credentials)
{
	struct pairs shown = { 0 }, passwords = { 0 };

	for (const struct pair *p = m->i.metadata.v; p < m->i.metadata.v + m->i.metadata.n; p++) {
		if (str_ends(p->key, STR("_pw")))
			pairs_add(a, &passwords, str_head(p->key, p->key.n - 3), p->val);
		else
			pairs_add(a, &shown, p->key, p->val);
	}
	if (credentials && passwords.n)
		pairs_set(a, &shown, STR("credentials"), scalars_encode(a, &passwords));
	return shown;
}

struct str scalars_encode(struct arena *a, const struct pairs *map)
{
	auto_buf b = BUF_INIT(CLOUD_REPLY_MAX);

	buf_char(&b, '{');
	for (size_t i = 0; i < map->n; i++)
		json_printf(&b, "%s'%.*s':%.*s", i ? "," : "", STR_ARG(map->v[i].key),
		            STR_ARG(map->v[i].val));
	buf_char(&b, '}');
	return arena_str(a, buf_as_str(&b));
}

static void dns_name_add(struct arena *a, struct strs *names, const struct machine *m,
                         struct str label, const char *kind)
{
	if (label.n <= DNS_LABEL_BYTES)
		strs_add(a, names,
		         arena_printf(a, "%.*s.%s.%.*s.%.*s", STR_ARG(label), kind,
		                      STR_ARG(m->c.account), STR_ARG(m->zone)));
}

static struct strs dns_names(struct arena *a, const struct machine *m)
{
	struct strs names = { 0 };
	struct cns_services services;

	if (!m->zone.n || !m->c.endpoints.n || cns_is_disabled(&m->c))
		return names;
	dns_name_add(a, &names, m, cns_uuid(a, &m->c), "inst");
	dns_name_add(a, &names, m, cns_label(a, m->c.name), "inst");
	services = cns_services(a, &m->c);
	for (size_t i = 0; i < services.n; i++)
		dns_name_add(a, &names, m, services.v[i].name, "svc");
	return names;
}

/* What `state` hides: CloudAPI calls a crash "stopped", and a frozen container "running". */
static struct str condition_of(struct arena *a, const struct machine *m)
{
	const struct container *c = &m->c;
	bool shut_down = c->is_system && c->exit_code == 128 + SIGINT; /* see reboot(2) */

	if (m->deleted || m->offline || c->want == WANT_REMOVED)
		return STR_NONE;
	if (c->status == STATUS_PAUSED)
		return STR("paused");
	if (c->status == STATUS_RESTARTING)
		return c->is_system ? STR_NONE : STR("restarting");
	if (c->status == STATUS_RUNNING)
		return str_is(c->health, "unhealthy") ? c->health : STR_NONE;
	if (c->status != STATUS_EXITED || !c->exit_code || c->stopped_by_user || shut_down)
		return STR_NONE;
	return c->oom_killed ? STR("out of memory")
	                     : arena_printf(a, "exited %lld", (long long)c->exit_code);
}

/* As `docker run -p` takes them, without the address. */
static struct strs ports_of(struct arena *a, const struct container *c)
{
	struct strs all = { 0 };

	for (const struct published_port *p = c->ports.v;
	     container_is_running(c) && p < c->ports.v + c->ports.n; p++)
		strs_add(a, &all,
		         arena_printf(a, "%lld:%lld/%.*s", (long long)p->host_port,
		                      (long long)p->container_port, STR_ARG(p->proto)));
	return all;
}

struct machine_view {
	struct str id, name, type, brand, state, image, primary_ip, compute_node, package, error;
	struct str condition, node_name;
	struct strs ips, networks, dns_names, ports;
	int64_t memory, disk; /* MiB */
	struct raw metadata, tags, nics;
	struct field_time created, updated;
	bool docker, firewall_enabled, deletion_protection;
};

static const struct field machine_view_fields[] = {
	FIELD(0, machine_view, id, "id", 0),
	FIELD(0, machine_view, name, "name", 0),
	FIELD(0, machine_view, type, "type", 0),
	FIELD(0, machine_view, brand, "brand", 0),
	FIELD(0, machine_view, state, "state", 0),
	FIELD(0, machine_view, error, "error", FIELD_OMIT_EMPTY),
	FIELD(0, machine_view, image, "image", 0),
	FIELD(0, machine_view, ips, "ips", 0),
	FIELD(0, machine_view, memory, "memory", 0),
	FIELD(0, machine_view, disk, "disk", 0),
	FIELD(0, machine_view, metadata, "metadata", 0),
	FIELD(0, machine_view, tags, "tags", 0),
	FIELD(0, machine_view, created, "created", 0),
	FIELD(0, machine_view, updated, "updated", 0),
	FIELD(0, machine_view, docker, "docker", 0),
	FIELD(0, machine_view, networks, "networks", 0),
	FIELD(0, machine_view, nics, "nics", 0),
	FIELD(0, machine_view, primary_ip, "primaryIp", FIELD_OMIT_EMPTY),
	FIELD(0, machine_view, firewall_enabled, "firewall_enabled", 0),
	FIELD(0, machine_view, deletion_protection, "deletion_protection", 0),
	FIELD(0, machine_view, compute_node, "compute_node", 0),
	FIELD(0, machine_view, package, "package", 0),
	FIELD(0, machine_view, dns_names, "dns_names", FIELD_OMIT_EMPTY),
	FIELD(0, machine_view, condition, "condition", FIELD_OMIT_EMPTY),
	FIELD(0, machine_view, node_name, "compute_node_name", FIELD_OMIT_EMPTY),
	FIELD(0, machine_view, ports, "published_ports", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static struct field_time later(struct field_time x, struct field_time y)
{
	return x.ns > y.ns ? x : y;
}

void machine_encode(struct buf *b, struct arena *a, const struct machine *m, bool credentials)
{
	const struct container *c = &m->c;
	const struct resources *size = container_holds(c);
	const struct endpoint_settings *primary = container_resolver(c);
	struct pairs tags = machine_tags(a, m), metadata = machine_metadata(a, m, credentials);
	struct machine_view v = {
		.id = uuid_of_id(a, c->id),
		.name = c->name,
		.type = str_of(container_is_vm(c) ? "virtualmachine" : "smartmachine"),
		.brand = str_of(container_is_vm(c) ? "kvm" : "lx"),
		.state = str_of(machine_state(m)),
		.error = c->error,
		.image = uuid_of_id(a, digest_hex(container_named_image(c))),
		.memory = size->memory >> 20,
		.disk = size->disk >> 20,
		.package = size->package,
		.metadata.json = scalars_encode(a, &metadata),
		.tags.json = scalars_encode(a, &tags),
		.nics.json = nics_encode(a, c),
		.created = c->created,
		.updated = later(later(c->created, m->i.changed), later(c->started, c->finished)),
		.dns_names = dns_names(a, m),
		.docker = !c->is_system,
		.primary_ip = primary ? primary->ip : STR_NONE,
		.firewall_enabled = m->firewall,
		.deletion_protection = m->i.protected,
		.compute_node = uuid_of_id(a, c->node),
		.condition = condition_of(a, m),
		.node_name = m->node_name,
		.ports = ports_of(a, c),
	};

	for (int v6 = 0; v6 < 2; v6++)
		if (container_own_ip(c, v6).n)
			strs_add(a, &v.ips, container_own_ip(c, v6));
	if (v.ips.n)
		v.primary_ip = v.ips.v[0];
	if (m->pool_id.n)
		strs_add(a, &v.networks, m->pool_id);
	for (size_t i = 0; i < c->endpoints.n; i++) {
		const struct endpoint_settings *ep = &c->endpoints.v[i];

		if (ep->network_id.n)
			strs_add(a, &v.networks, uuid_of_id(a, ep->network_id));
		if (ep->ip.n)
			strs_add(a, &v.ips, ep->ip);
		if (endpoint_named_ip6(ep).n)
			strs_add(a, &v.ips, ep->ip6);
	}
	json_encode(b, machine_view_fields, &v);
}

bool machine_is_visible(struct req *r, struct view_txn *t, const struct machine *m)
{
	return project_is_visible(r, t, labels_project(&m->c.config.labels));
}

int machine_reply(struct req *r, int status, const struct machine *m, struct err *e)
{
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);

	machine_encode(b, &r->arena, m, req_query_bool(r, "credentials"));
	return cloud_reply_buf(r, status, b, e);
}

int cloud_machine_get(struct req *r, struct err *e)
{
	struct machine m;

	return machine_of(r, &m, e) ? -1 : machine_reply(r, 200, &m, e);
}
