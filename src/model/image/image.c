#include "model/image/image.h"
#include "base/size.h"

#include <errno.h>

const struct field image_history_fields[] = {
	FIELD(1, image_history, created,     "created",     0),
	FIELD(2, image_history, created_by,  "created_by",  0),
	FIELD(3, image_history, comment,     "comment",     FIELD_OMIT_EMPTY),
	FIELD(4, image_history, author,      "author",      FIELD_OMIT_EMPTY),
	FIELD(5, image_history, empty_layer, "empty_layer", FIELD_OMIT_EMPTY),
	FIELD(6, image_history, size,        "size",        FIELD_NO_JSON),
	FIELD_END
};

const struct field image_fields[] = {
	FIELD(1,  image, id,             "id",             0),
	FIELD(2,  image, account,        "account",        0),
	FIELD(3,  image, created,        "created",        0),
	FIELD(4,  image, architecture,   "architecture",   0),
	FIELD(5,  image, variant,        "variant",        0),
	FIELD(6,  image, os,             "os",             0),
	FIELD(7,  image, author,         "author",         0),
	FIELD(8,  image, comment,        "comment",        0),
	FIELD(9,  image, docker_version, "docker_version", 0),
	FIELD_OBJ(10, image, config,     "config",         0, container_config_fields),
	FIELD(11, image, layers,         "layers",         0),
	FIELD(12, image, blobs,          "blobs",          0),
	FIELD(13, image, size,           "size",           0),
	FIELD_LIST(14, image, history,   "history",        0, image_history_fields, struct image_history),
	FIELD(15, image, manifest,       "manifest",       0),
	FIELD(16, image, parent,         "parent",         0),
	FIELD(17, image, put,            "put",            0),
	FIELD(18, image, step,           "step",           0),
	FIELD(30, image, restored_on,    "restored_on",    FIELD_OMIT_EMPTY),
	FIELD(19, image, packed,         "packed",         0),
	FIELD(20, image, made_on,        "made_on",        0),
	FIELD(31, image, alternates,     "alternates",     FIELD_OMIT_EMPTY),
	FIELD(41, image, is_cache,       "is_cache",       FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(image, unknown),
	FIELD_END
};

const struct field image_platform_fields[] = {
	FIELD(1,  image, id,           "id",           0),
	FIELD(4,  image, architecture, "architecture", 0),
	FIELD(31, image, alternates,   "alternates",   0),
	FIELD_END
};

static const struct field history_size_fields[] = {
	FIELD(5, image_history, empty_layer, "empty_layer", 0),
	FIELD(6, image_history, size,        "size",        0),
	FIELD_END
};

const struct field image_size_fields[] = {
	FIELD(11, image, layers,       "layers",  0),
	FIELD(13, image, size,         "size",    0),
	FIELD_LIST(14, image, history, "history", 0, history_size_fields, struct image_history),
	FIELD_END
};

const struct field image_step_fields[] = {
	FIELD(1,  image_step, id,     "id",     0),
	FIELD(16, image_step, parent, "parent", 0),
	FIELD(17, image_step, put,    "put",    0),
	FIELD(18, image_step, step,   "step",   0),
	FIELD(8,  image_step, comment, "comment", FIELD_OMIT_EMPTY),
	FIELD(41, image_step, is_cache, "is_cache", FIELD_OMIT_EMPTY),
	FIELD_END
};

const struct field image_files_fields[] = {
	FIELD(1,  image, id,           "id",           0),
	FIELD(4,  image, architecture, "architecture", 0),
	FIELD(5,  image, variant,      "variant",      0),
	FIELD(6,  image, os,           "os",           0),
	FIELD(11, image, layers,       "layers",       0),
	FIELD(12, image, blobs,        "blobs",        0),
	FIELD(15, image, manifest,     "manifest",     0),
	FIELD(19, image, packed,       "packed",       0),
	FIELD_END
};

const struct field image_tag_fields[] = {
	FIELD(1, image_tag, account,  "account",  0),
	FIELD(2, image_tag, ref,      "ref",      0),
	FIELD(3, image_tag, image_id, "image_id", 0),
	FIELD(4, image_tag, when,     "when",     0),
	FIELD(5, image_tag, confined_to, "confined_to", FIELD_NO_JSON),
	FIELD_KEEP_UNKNOWN(image_tag, unknown),
	FIELD_END
};

const struct field volume_fields[] = {
	FIELD(1, volume, name,      "Name",       0),
	FIELD(2, volume, account,   "account",    FIELD_NO_JSON),
	FIELD(3, volume, node,      "node",       FIELD_NO_JSON),
	FIELD(4, volume, driver,    "Driver",     0),
	FIELD(5, volume, labels,    "Labels",     0),
	FIELD(6, volume, options,   "DriverOpts", 0),
	FIELD(7, volume, created,   "CreatedAt",  0),
	FIELD(8, volume, anonymous, "anonymous",  FIELD_NO_JSON),
	FIELD(9, volume, size,      "size",       FIELD_NO_JSON),
	FIELD(10, volume, mode,     "mode",       FIELD_NO_JSON),
	FIELD(11, volume, disk,     "disk",       FIELD_NO_JSON),
	FIELD(190, volume, hold,    "hold",       FIELD_NO_JSON),
	FIELD(290, volume, arriving, "arriving",  FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD(151, volume, networks, "networks",  FIELD_NO_JSON),
	FIELD(152, volume, affinities, "affinities", FIELD_NO_JSON),
	FIELD(85, volume, bind, "bind", FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD(86, volume, past.id, "id", FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD(87, volume, past.from, "past_from", FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD(88, volume, past.until, "past_until", FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD(89, volume, past.returned, "returned", FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(volume, unknown),
	FIELD_END
};

const struct field volume_size_fields[] = {
	FIELD(6, volume, options, "DriverOpts", 0),
	FIELD(9, volume, size,    "size",       0),
	FIELD(190, volume, hold,  "hold",       0),
	FIELD(290, volume, arriving, "arriving", 0),
	FIELD_END
};

int64_t volume_quota(const struct volume *v)
{
	const struct str *type = pairs_get(&v->options, STR("type"));

	return type && type->n ? 0 : v->size ? v->size : v->disk;
}

int volume_size_parse(struct str text, int64_t *size, struct err *e)
{
	if (size_parse(text, size, e) || *size < 1 << 20)
		return err_set(e, EINVAL, "invalid size of a volume: %.*s (at least 1m)", STR_ARG(str_head(text, 40)));
	return 0;
}

const struct field network_fields[] = {
	FIELD(1,  network, id,       "Id",       0),
	FIELD(2,  network, name,     "Name",     0),
	FIELD(3,  network, account,  "account",  0),
	FIELD(4,  network, driver,   "Driver",   0),
	FIELD(5,  network, subnet,   "subnet",   0),
	FIELD(6,  network, gateway,  "gateway",  0),
	FIELD(7,  network, vni,      "vni",      0),
	FIELD(8,  network, internal, "Internal", 0),
	FIELD(9,  network, builtin,  "builtin",  0),
	FIELD(10, network, labels,   "Labels",   0),
	FIELD(11, network, options,  "Options",  0),
	FIELD(12, network, created,  "Created",  0),
	FIELD(13, network, ip_range, "ip_range", 0),
	FIELD(14, network, aux,      "aux",      0),
	FIELD(110, network, reserved, "reserved", FIELD_OMIT_EMPTY),
	FIELD(111, network, first_ip, "first_ip", FIELD_OMIT_EMPTY),
	FIELD(112, network, last_ip, "last_ip", FIELD_OMIT_EMPTY),
	FIELD(113, network, vlan, "vlan", FIELD_OMIT_EMPTY),
	FIELD(114, network, description, "description", FIELD_OMIT_EMPTY),
	FIELD(115, network, resolvers, "resolvers", FIELD_OMIT_EMPTY),
	FIELD(15, network, subnet_given, "subnet_given", 0),
	FIELD(16, network, attachable, "Attachable", 0),
	FIELD(154, network, swarm_scope, "swarm_scope", FIELD_OMIT_EMPTY),
	FIELD(17, network, ipv6,      "ipv6",      0),
	FIELD(18, network, subnet6,   "subnet6",   0),
	FIELD(19, network, gateway6,  "gateway6",  0),
	FIELD(20, network, ip_range6, "ip_range6", 0),
	FIELD(21, network, aux6,      "aux6",      0),
	FIELD(22, network, subnet6_given, "subnet6_given", 0),
	FIELD(23, network, gateway_chosen, "gateway_chosen", 0),
	FIELD(24, network, gateway6_chosen, "gateway6_chosen", 0),
	FIELD(25, network, ipam_options, "ipam_options", 0),
	FIELD(85, network, ipv6_by_default, "ipv6_by_default", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(network, unknown),
	FIELD_END
};

const struct field network_brief_fields[] = {
	FIELD(1, network, id,      "Id",      0),
	FIELD(3, network, account, "account", 0),
	FIELD(7, network, vni,     "vni",     0),
	FIELD_END
};

const struct field tunnel_report_fields[] = {
	FIELD(1, tunnel_report, key,     "key",     0),
	FIELD(2, tunnel_report, stage,   "stage",   0),
	FIELD(3, tunnel_report, problem, "problem", FIELD_OMIT_EMPTY),
	FIELD_END
};

static const struct field taken_port_fields[] = {
	FIELD(1, taken_port, account, "account", 0),
	FIELD(2, taken_port, service, "service", 0),
	FIELD(3, taken_port, number,  "number",  0),
	FIELD(4, taken_port, udp,     "udp",     0),
	FIELD_END
};

static const struct field full_quota_fields[] = {
	FIELD(1, full_quota, account,   "account",   0),
	FIELD(2, full_quota, name,      "name",      0),
	FIELD(3, full_quota, limit,     "limit",     0),
	FIELD(4, full_quota, is_volume, "is_volume", 0),
	FIELD(5, full_quota, of_files,  "of_files",  0),
	FIELD_END
};

const struct field node_fields[] = {
	FIELD(1,  node, id,      "id",      0),
	FIELD(2,  node, name,    "name",    0),
	FIELD(3,  node, address, "address", 0),
	FIELD(4,  node, kernel,  "kernel",  0),
	FIELD(5,  node, os,      "os",      0),
	FIELD(6,  node, arch,    "arch",    0),
	FIELD(7,  node, boot_id, "boot_id", 0),
	FIELD(8,  node, version, "version", 0),
	FIELD(9,  node, cpus,    "cpus",    0),
	FIELD(10, node, memory,  "memory",  0),
	FIELD(11, node, disk,    "disk",    0),
	FIELD(12, node, joined,  "joined",  0),
	FIELD(13, node, seen,    "seen",    0),
	FIELD(106, node, last_usage, "last_usage", FIELD_OMIT_EMPTY),
	FIELD(14, node, server,  "server",  0),
	FIELD(15, node, key,     "key",     0),
	FIELD(16, node, availability, "availability", 0),
	FIELD(17, node, state,   "state",   0),
	FIELD(18, node, labels,  "labels",  0),
	FIELD(19, node, records, "records", 0),
	FIELD(20, node, hostname, "hostname", 0),
	FIELD(21, node, other_ips, "other_ips", 0),
	FIELD(155, node, subnets, "subnets", FIELD_OMIT_EMPTY),
	FIELD(269, node, unreachable, "unreachable", FIELD_NO_JSON),
	FIELD_LIST(270, node, taken_ports, "taken_ports", FIELD_NO_JSON, taken_port_fields, struct taken_port),
	FIELD_LIST(271, node, full_quotas, "full_quotas", FIELD_NO_JSON, full_quota_fields, struct full_quota),
	FIELD(25, node, mtu,     "mtu",     0),
	FIELD(47, node, memory_reserve, "memory_reserve", 0),
	FIELD(95, node, worker,  "worker",  FIELD_OMIT_EMPTY),
	FIELD(96, node, runs_as_worker, "runs_as_worker", FIELD_OMIT_EMPTY),
	FIELD(292, node, group, "group", FIELD_OMIT_EMPTY),
	FIELD(293, node, former_group, "former_group", FIELD_OMIT_EMPTY),
	FIELD(294, node, sight, "sight", FIELD_NO_JSON | FIELD_OMIT_EMPTY),
	FIELD(102, node, point, "point", FIELD_NO_JSON),
	FIELD(103, node, authority, "authority", FIELD_NO_JSON),
	FIELD(104, node, has_former_key, "has_former_key", FIELD_NO_JSON),
	FIELD(81, node, drbd, "drbd", FIELD_OMIT_EMPTY),
	FIELD(291, node, amd64_level, "amd64_level", FIELD_OMIT_EMPTY),
	FIELD(268, node, nests, "nests", FIELD_OMIT_EMPTY),
	FIELD(154, node, encrypted_disk, "encrypted_disk", FIELD_OMIT_EMPTY),
	FIELD(91, node, wireguard, "wireguard", FIELD_OMIT_EMPTY),
	FIELD_OBJ(92, node, tunnel, "tunnel", FIELD_OMIT_EMPTY, tunnel_report_fields),
	FIELD(214, node, listeners, "listeners", FIELD_OMIT_EMPTY),
	FIELD(240, node, accelerator, "accelerator", 0),
	FIELD(105, node, shutdown, "shutdown", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(node, unknown),
	FIELD_END
};

bool node_is_leaving(const struct node *n)
{
	return n->shutdown || str_is(n->availability, "drain");
}

int volume_name_check(struct str name, struct err *e)
{
	if (name.n < 2)
		return err_set(e, EINVAL, "create %.*s: volume name is too short, names should be at least two alphanumeric characters", STR_ARG(name));
	if (!str_is_name(name, 2, 255))
		return err_set(e, EINVAL, "create %.*s: \"%.*s\" includes invalid characters for a local volume name, only "
			       "\"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. If you intended to pass a host directory, use absolute path",
			       STR_ARG(str_head(name, 80)), STR_ARG(str_head(name, 80)));
	return 0;
}

int node_name_check(struct str name, struct err *e)
{
	if (!str_is_name(name, 1, NODE_NAME_MAX))
		return err_set(e, EINVAL, "a node cannot be called \"%.*s\": a name has 1 to %d letters, digits, '.', '_' and '-', and begins with a letter "
		               "or digit", STR_ARG(str_head(name, NODE_NAME_MAX)), NODE_NAME_MAX);
	return str_is_hex(name, 32) ? err_set(e, EINVAL, "a node cannot be called %.*s: that is how ids look", STR_ARG(name)) : 0;
}

struct str node_name_of_host(struct arena *a, struct str host)
{
	char *text = arena_alloc(a, NODE_NAME_MAX);
	struct str name = { text, 0 };
	struct err ignored;

	for (size_t i = 0; i < host.n && name.n < NODE_NAME_MAX; i++)
		if (str_name_char(host.p[i], name.n == 0))
			text[name.n++] = host.p[i];
		else if (name.n)
			text[name.n++] = '-';
	return node_name_check(name, &ignored) ? STR("node") : name;
}

const struct field join_token_fields[] = {
	FIELD(1, join_token, hash,    "hash",    0),
	FIELD(2, join_token, name,    "name",    0),
	FIELD(3, join_token, created, "created", 0),
	FIELD(4, join_token, expires, "expires", 0),
	FIELD(5, join_token, used,    "used",    0),
	FIELD(6, join_token, extra_uses, "extra_uses", 0),
	FIELD(7, join_token, for_key, "for_key", 0),
	FIELD(95, join_token, role,   "role",    FIELD_OMIT_EMPTY),
	FIELD(96, join_token, group,  "group",   FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(join_token, unknown),
	FIELD_END
};

const struct field event_fields[] = {
	FIELD(1, event, type,       "type",       0),
	FIELD(2, event, action,     "action",     0),
	FIELD(3, event, id,         "id",         0),
	FIELD(4, event, account,    "account",    0),
	FIELD(5, event, from,       "from",       0),
	FIELD(6, event, attributes, "attributes", 0),
	FIELD(7, event, time,       "time",       0),
	FIELD(8, event, probe,      "probe",      FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(event, unknown),
	FIELD_END
};

const struct field cluster_fields[] = {
	FIELD(1, cluster, name,          "name",          0),
	FIELD(2, cluster, suffix,        "suffix",        0),
	FIELD(3, cluster, id,            "id",            0),
	FIELD(4, cluster, created,       "created",       0),
	FIELD(5, cluster, next_vni,      "next_vni",      0),
	FIELD(6, cluster, next_uid_slot, "next_uid_slot", 0),
	FIELD(7, cluster, next_port,     "next_port",     0),
	FIELD(8, cluster, records,       "records",       0),
	FIELD(12, cluster, on_partition, "on_partition",  0),
	FIELD_OBJ(146, cluster, audit_syslog, "audit_syslog", FIELD_OMIT_EMPTY, audit_syslog_fields),
	FIELD(91, cluster, encrypt,      "encrypt",       FIELD_OMIT_EMPTY),
	FIELD(92, cluster, encryption_stage, "encryption_stage", FIELD_OMIT_EMPTY),
	FIELD(160, cluster, generation,  "generation",    FIELD_OMIT_EMPTY),
	FIELD(214, cluster, cloudapi_port, "cloudapi_port", FIELD_OMIT_EMPTY),
	FIELD(215, cluster, serial_base, "serial_base",   FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(cluster, unknown),
	FIELD_END
};

int network_option_bool(struct str text)
{
	if (str_is(text, "1") || str_eq_nocase(text, STR("t")) || str_eq_nocase(text, STR("true")))
		return 1;
	return str_is(text, "0") || str_eq_nocase(text, STR("f")) || str_eq_nocase(text, STR("false")) ? 0 : -1;
}

bool network_option_is_off(const struct network *n, const char *key)
{
	return network_option_bool(pairs_value(&n->options, key)) == 0;
}

struct str network_host_binding(const struct network *n)
{
	struct str address = pairs_value(&n->options, NETWORK_HOST_BINDING);

	return str_is(address, "0.0.0.0") ? STR_NONE : address;
}
