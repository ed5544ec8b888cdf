/* What an ordinary account's bind mounts are stored as. None has the type "bind", which always
 * means a path of the node. `source` keeps the path that the client gave.
 *
 *   "volume"    the path `subpath` in the account's tree, which is the volume BIND_TREE
 *   "socket"    the Docker API; `name` identifies the user whose rights it has, if any
 *   "timezone"  a private copy of /etc/localtime or /etc/timezone
 *   "device"    the container's own /dev/null, or another of the devices that each one has
 *
 * A volume with o=bind is only a name for such a bind. Its options are kept in `bind`, which no
 * node reads: in `options` they would mean a path of the node.
 *
 * The account `operator` has two more, for the data center's own backups:
 *
 *   "socket"    with the source BIND_OPERATOR_SOCKET: all routes, with an operator's rights
 *   "program"   a private copy of the node's triton, so that it is never of an earlier release */
#ifndef MODEL_BINDS_H
#define MODEL_BINDS_H

#include "model/container.h"

/* Images with systemd ask for a volume or a bind here, which would hide the container's cgroups. */
#define CGROUP_MOUNT "/sys/fs/cgroup"

#define BIND_TREE        "triton-binds"
#define BIND_TREE_ABSENT "has not bound or synced any path yet"
#define BIND_REMEDY      "if it is on your machine, copy it with `triton sync PATH`"

#define BIND_OPERATOR_SOCKET "/proc/triton/operator.sock"
#define BIND_PROGRAM         "/proc/triton/program"

static inline bool mount_is_operator_socket(const struct mount_point *m)
{
	return str_is(m->type, "socket") && str_is(m->source, BIND_OPERATOR_SOCKET);
}

static inline bool mount_in_tree(const struct mount_point *m)
{
	return str_is(m->type, "volume") && str_is(m->name, BIND_TREE) && m->source.n;
}

/* Made anew at each start, on whichever node. */
static inline bool mount_is_generated(const struct mount_point *m)
{
	return str_is(m->type, "socket") || str_is(m->type, "timezone") ||
	       str_is(m->type, "program") || str_is(m->type, "device");
}

#endif
