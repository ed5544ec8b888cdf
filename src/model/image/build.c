#include "model/image/build.h"

static const struct field step_mount_fields[] = {
	FIELD(1, step_mount, kind, "kind", 0),
	FIELD(2, step_mount, target, "target", 0),
	FIELD(3, step_mount, source, "source", 0),
	FIELD(4, step_mount, path, "path", 0),
	FIELD(5, step_mount, data, "data", FIELD_SECRET),
	FIELD(6, step_mount, uid, "uid", 0),
	FIELD(7, step_mount, gid, "gid", 0),
	FIELD(8, step_mount, mode, "mode", 0),
	FIELD(9, step_mount, writable, "writable", 0),
	FIELD_END,
};

const struct field step_inputs_fields[] = {
	FIELD(1, step_inputs, account, "account", 0),
	FIELD(2, step_inputs, build, "build", 0),
	FIELD(3, step_inputs, container, "container", 0),
	FIELD_LIST(4, step_inputs, mounts, "mounts", 0, step_mount_fields, struct step_mount),
	FIELD(5, step_inputs, env, "env", FIELD_SECRET),
	FIELD(6, step_inputs, has_mounts, "has_mounts", 0),
	FIELD(7, step_inputs, memory, "memory", 0),
	FIELD(8, step_inputs, all_cpus, "all_cpus", 0),
	FIELD(20, step_inputs, is_driven, "is_driven", 0),
	FIELD_END,
};

const struct field step_socket_fields[] = {
	FIELD(1, step_socket, container, "container", 0),
	FIELD(2, step_socket, number, "number", 0),
	FIELD_END,
};
