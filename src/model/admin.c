#include "model/admin.h"

#include <stdio.h>

const struct field limits_request_fields[] = {
	FIELD(1, limits_request, containers, "containers", FIELD_OMIT_EMPTY),
	FIELD(2, limits_request, memory,     "memory",     FIELD_OMIT_EMPTY),
	FIELD(3, limits_request, disk,       "disk",       FIELD_OMIT_EMPTY),
	FIELD(4, limits_request, addresses,  "addresses",  FIELD_OMIT_EMPTY),
	FIELD(160, limits_request, storage,  "storage",    FIELD_OMIT_EMPTY),
	FIELD(161, limits_request, objects,  "objects",    FIELD_OMIT_EMPTY),
	FIELD_END
};
const struct field account_request_fields[] = {
	FIELD(1, account_request, login,     "login",    FIELD_REQUIRED),
	FIELD(2, account_request, operator_, "operator", 0),
	FIELD(3, account_request, key,       "key",      FIELD_OMIT_EMPTY),
	FIELD_OBJ(4, account_request, limits, "limits",  0, limits_request_fields),
	FIELD(5, account_request, group,     "group",    FIELD_OMIT_EMPTY),
	FIELD_END
};
const struct field invitation_request_fields[] = {
	FIELD(1, invitation_request, uses,    "uses",    0),
	FIELD(2, invitation_request, expires, "expires", 0),
	FIELD_OBJ(3, invitation_request, limits, "limits", 0, limits_request_fields),
	FIELD(4, invitation_request, group,   "group",   FIELD_OMIT_EMPTY),
	FIELD_END
};

const struct field key_request_fields[] = { FIELD(1, key_request, key, "key", FIELD_REQUIRED), FIELD_END };
const struct field keys_added_fields[] = {
	FIELD_LIST(1, keys_added, keys, "keys", 0, account_key_fields, struct account_key),
	FIELD(2, keys_added, warnings, "warnings", 0),
	FIELD(3, keys_added, cloudapi, "cloudapi", FIELD_OMIT_EMPTY),
	FIELD(4, keys_added, ca_fingerprint, "ca_fingerprint", FIELD_OMIT_EMPTY),
	FIELD(5, keys_added, client, "client", FIELD_OMIT_EMPTY),
	FIELD(6, keys_added, domain, "domain", FIELD_OMIT_EMPTY),
	FIELD(20, keys_added, code, "code", FIELD_OMIT_EMPTY),
	FIELD(21, keys_added, lines, "lines", FIELD_OMIT_EMPTY),
	FIELD_END
};
const struct field account_detail_fields[] = {
	FIELD_OBJ(1, account_detail, account, "account", 0, account_fields),
	FIELD_LIST(2, account_detail, keys, "keys", 0, account_key_fields, struct account_key),
	FIELD(3, account_detail, containers, "containers", 0),
	FIELD(4, account_detail, running,    "running",    0),
	FIELD(5, account_detail, images,     "images",     0),
	FIELD(6, account_detail, volumes,    "volumes",    0),
	FIELD_OBJ(7, account_detail, held,   "held",       0, limits_fields),
	FIELD(8, account_detail, services,   "services",   0),
	FIELD(9, account_detail, users,      "users",      0),
	FIELD(10, account_detail, volume_names, "volume_names", 0),
	FIELD_LIST(11, account_detail, access_keys, "access_keys", 0, accesskey_public_fields, struct accesskey),
	FIELD_END
};

const struct field account_use_fields[] = {
	FIELD_OBJ(1, account_use, held, "held", 0, limits_fields),
	FIELD(2, account_use, running,     "running",     0),
	FIELD(3, account_use, cpu_percent, "cpu_percent", 0),
	FIELD_END
};

const struct field package_request_fields[] = {
	FIELD(1, package_request, name,      "name",      FIELD_REQUIRED),
	FIELD(2, package_request, memory,    "memory",    FIELD_REQUIRED),
	FIELD(3, package_request, swap,      "swap",      FIELD_OMIT_EMPTY),
	FIELD(4, package_request, cpus,      "cpus",      FIELD_OMIT_EMPTY),
	FIELD(5, package_request, disk,      "disk",      FIELD_OMIT_EMPTY),
	FIELD(6, package_request, pids,      "pids",      FIELD_OMIT_EMPTY),
	FIELD(7, package_request, io_weight, "io_weight", FIELD_OMIT_EMPTY),
	FIELD_END
};

const struct field node_detail_fields[] = {
	FIELD_OBJ(1, node_detail, node, "node", 0, node_fields),
	FIELD_OBJ(2, node_detail, room, "room", 0, node_room_fields),
	FIELD(3, node_detail, role, "role", 0),
	FIELD_LIST(4, node_detail, staying, "staying", FIELD_OMIT_EMPTY, problem_fields, struct problem),
	FIELD_LIST(5, node_detail, leaving, "leaving", FIELD_OMIT_EMPTY, problem_fields, struct problem),
	FIELD(6, node_detail, removed_volumes, "removed_volumes", FIELD_OMIT_EMPTY),
	FIELD_END
};
const struct field node_request_fields[] = {
	FIELD(1, node_request, availability, "availability", FIELD_OMIT_EMPTY),
	FIELD(2, node_request, labels,       "labels",       FIELD_OMIT_EMPTY),
	FIELD(3, node_request, labels_rm,    "labels_rm",    FIELD_OMIT_EMPTY),
	FIELD_END
};

const struct field role_answer_fields[] = {
	FIELD(1, role_answer, id,       "id",       0),
	FIELD(2, role_answer, name,     "name",     0),
	FIELD(3, role_answer, role,     "role",     0),
	FIELD(4, role_answer, managers, "managers", 0),
	FIELD(5, role_answer, asked,    "asked",    0),
	FIELD_END
};

const struct field token_answer_fields[] = {
	FIELD(1, token_answer, token,   "token",   0),
	FIELD(2, token_answer, peer,    "peer",    0),
	FIELD(3, token_answer, expires, "expires", 0),
	FIELD(4, token_answer, uses,    "uses",    0),
	FIELD(5, token_answer, role,    "role",    FIELD_OMIT_EMPTY),
	FIELD_END
};

static const struct field node_status_fields[] = {
	FIELD(1,  node_status, id,             "id",             0),
	FIELD(2,  node_status, name,           "name",           0),
	FIELD(95, node_status, role,           "role",           0),
	FIELD(3,  node_status, kernel,         "kernel",         0),
	FIELD(4,  node_status, os,             "os",             0),
	FIELD(5,  node_status, arch,           "arch",           0),
	FIELD(6,  node_status, cgroup,         "cgroup",         0),
	FIELD(7,  node_status, cpus,           "cpus",           0),
	FIELD(8,  node_status, memory,         "memory",         0),
	FIELD(9,  node_status, memory_free,    "memory_free",    0),
	FIELD(10, node_status, disk,           "disk",           0),
	FIELD(11, node_status, disk_free,      "disk_free",      0),
	FIELD_OBJ(142, node_status, disks,     "disks",          FIELD_OMIT_EMPTY, disk_health_fields),
	FIELD(12, node_status, containers,     "containers",     0),
	FIELD(13, node_status, running,        "running",        0),
	FIELD(14, node_status, memory_given,   "memory_given",   0),
	FIELD(15, node_status, cpu_given_nano, "cpu_given_nano", 0),
	FIELD(16, node_status, quotas,         "quotas",         0),
	FIELD(0, node_status, planned,         "planned",        FIELD_OMIT_EMPTY),
	FIELD(0, node_status, group,           "group",          FIELD_OMIT_EMPTY),
	FIELD(17, node_status, state,          "state",          0),
	FIELD(18, node_status, availability,   "availability",   0),
	FIELD(19, node_status, server,         "server",         0),
	FIELD(20, node_status, stale,          "stale",          0),
	FIELD(47, node_status, io_controller,  "io_controller",  FIELD_OMIT_EMPTY),
	FIELD(171, node_status, warnings,      "warnings",       FIELD_OMIT_EMPTY),
	FIELD(48, node_status, io_problem,     "io_problem",     FIELD_OMIT_EMPTY),
	FIELD(21, node_status, problem,        "problem",        FIELD_OMIT_EMPTY),
	FIELD_END
};
static const struct field no_content_fields[] = {
	FIELD(1, no_content, images,     "images",     0),
	FIELD(2, no_content, volumes,    "volumes",    0),
	FIELD(3, no_content, containers, "containers", 0),
	FIELD_END
};
const struct field status_fields[] = {
	FIELD(177, status, tenants, "tenants", FIELD_OMIT_EMPTY),
	FIELD(20, status, quorum,    "quorum",     0),
	FIELD(1, status, datacenter, "datacenter", 0),
	FIELD(2, status, docker,     "docker",     0),
	FIELD_OBJ(3, status, state,  "state",      0, state_status_fields),
	FIELD_LIST(4, status, nodes, "nodes",      0, node_status_fields, struct node_status),
	FIELD_OBJ(21, status, no_content, "no_content", 0, no_content_fields),
	FIELD(5, status, accounts,   "accounts",   0),
	FIELD(6, status, uptime_s,   "uptime_s",   0),
	FIELD(8, status, records,    "records",    0),
	FIELD(30, status, on_partition, "on_partition", 0),
	FIELD(91, status, encryption, "encryption", 0),
	FIELD(92, status, encryption_problems, "encryption_problems", FIELD_OMIT_EMPTY),
	FIELD(31, status, images_short_of_copies, "images_short_of_copies", 0),
	FIELD_OBJ(81, status, mirrors, "mirrors", 0, drbd_volume_census_fields),
	FIELD_OBJ(160, status, storage, "storage", 0, storage_health_fields),
	FIELD_OBJ(252, status, backup, "backup", 0, backup_status_fields),
	FIELD(102, status, rotating, "rotating", FIELD_OMIT_EMPTY),
	FIELD_LIST(32, status, services, "service_problems", FIELD_OMIT_EMPTY, problem_fields, struct problem),
	FIELD_LIST(175, status, problems, "problems", 0, problem_fields, struct problem),
	FIELD_LIST(176, status, losses, "losses", 0, loss_fields, struct loss),
	FIELD(33, status, services_down, "services_down", FIELD_OMIT_EMPTY),
	FIELD(34, status, services_lack_images, "services_lack_images", FIELD_OMIT_EMPTY),
	FIELD(7, status, problem,    "problem",    FIELD_OMIT_EMPTY),
	FIELD_END
};

int node_name_compare(struct str a, struct str b)
{
	char x[NODE_NAME_MAX + 1], y[NODE_NAME_MAX + 1];

	snprintf(x, sizeof x, "%.*s", STR_ARG(a));
	snprintf(y, sizeof y, "%.*s", STR_ARG(b));
	return strverscmp(x, y);
}
