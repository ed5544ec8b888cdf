/* What an ordinary account's bind mounts are stored as. None has the type "bind", which always
 * means a path of the node. `source` keeps the path that the client gave.
 *
 *   "volume"    the path `subpath` in the account's tree, which is the volume BIND_TREE
 *               or, below /deploy/PROJECT, that project's own volume (model/project/project.h)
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

#include "model/container/container.h"

/* Images with systemd ask for a volume or a bind here, which would hide the container's cgroups. */
#define CGROUP_MOUNT "/sys/fs/cgroup"

#define BIND_TREE        "triton-binds"
#define BIND_TREE_ABSENT "has not bound or synced any path yet"
#define BIND_REMEDY      "if it is on your machine, copy it with `triton sync PATH`"

#define BIND_OPERATOR_SOCKET "/proc/triton/operator.sock"
#define BIND_PROGRAM         "/proc/triton/program"

/* In a Mountpoint, between the data directory and the account. */
#define VOLUMES_PATH "/fs/volumes"

#define PROJECTS_PATH         "/deploy"
#define PROJECT_VOLUME_PREFIX BIND_TREE "."
/* Below a project's path, a sync can read each image of the account at /images/HEX. */
#define PROJECT_IMAGES "/images"
#define PROJECT_FILES  "files" /* the directory there that stands for the project's folder */

static inline struct str project_volume_name(struct arena *a, struct str project)
{
	return arena_printf(a, PROJECT_VOLUME_PREFIX "%.*s", STR_ARG(project));
}

/* The reverse; empty for any other volume. */
static inline struct str volume_name_project(struct str name)
{
	const struct str prefix = STR(PROJECT_VOLUME_PREFIX);

	return str_starts(name, prefix) ? str_drop(name, prefix.n) : STR("");
}

static inline bool volume_holds_binds(struct str name)
{
	return str_is(name, BIND_TREE) || volume_name_project(name).n;
}

/* The same for ACCOUNT/NAME, as the runtime names a volume. */
static inline bool volume_path_holds_binds(struct str path)
{
	return volume_holds_binds(str_drop(path, (size_t)(str_find(path, '/') + 1)));
}

/* For a clean path that begins with the directory `top`: returns the next name, and gives `*below`
 * the rest, or "/". For any other path the name is empty. */
static inline struct str path_name_after(struct str path, struct str top, struct str *below)
{
	struct str name = STR(""), rest = STR("");

	if (str_starts(path, top) && path.n > top.n && path.p[top.n] == '/')
		str_cut(str_drop(path, top.n + 1), '/', &name, &rest);
	*below = rest.n ? str_drop(path, path.n - rest.n - 1) : STR("/");
	return name;
}

static inline struct str tree_path_project(struct str path, struct str *below)
{
	return path_name_after(path, STR(PROJECTS_PATH), below);
}

/* Both are clean. */
static inline bool tree_path_is_within(struct str path, struct str top)
{
	return str_starts(path, top) && (top.n == 1 || path.n == top.n || path.p[top.n] == '/');
}

/* `folders` has pairs of a project and its folder (store/project/tree_paths.h). Returns the name
 * that a path in one of them has below /deploy, and any other path as it is. */
static inline struct str tree_path_resolve(struct arena *a, const struct pairs *folders,
                                           struct str path)
{
	for (size_t i = 0; i < folders->n; i++)
		if (tree_path_is_within(path, folders->v[i].val))
			return arena_printf(a, PROJECTS_PATH "/%.*s/" PROJECT_FILES "%.*s",
			                    STR_ARG(folders->v[i].key),
			                    STR_ARG(str_drop(path, folders->v[i].val.n)));
	return path;
}

static inline bool tree_path_has_projects(struct str path)
{
	return str_is(path, "/") || str_is(path, PROJECTS_PATH);
}

static inline bool mount_is_operator_socket(const struct mount_point *m)
{
	return str_is(m->type, "socket") && str_is(m->source, BIND_OPERATOR_SOCKET);
}

static inline bool mount_in_tree(const struct mount_point *m)
{
	return str_is(m->type, "volume") && volume_holds_binds(m->name) && m->source.n;
}

/* Made anew at each start, on whichever node. */
static inline bool mount_is_generated(const struct mount_point *m)
{
	return str_is(m->type, "socket") || str_is(m->type, "timezone") ||
	       str_is(m->type, "program") || str_is(m->type, "device");
}

#endif
