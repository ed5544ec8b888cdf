/* Bind mounts of ordinary accounts (model/volume/binds.h). */
#include "api/container/create_steps.h"

#include "api/auth/access.h"
#include "api/container/create.h"
#include "api/network/ports.h"
#include "api/project/tree.h"
#include "image/change.h"
#include "model/account/author.h"
#include "model/account/grant.h"
#include "model/messages.h"
#include "model/volume/binds.h"
#include "model/volume/share.h"
#include "os/path.h"
#include "volume/sync/protocol.h"

#include <errno.h>

#define HOPS_MAX 8 /* from a volume with o=bind to the Mountpoint of the next */

static const struct {
	const char *path, *type;
} generated[] = {
	{ "/var/run/docker.sock", "socket" },
	{ "/run/docker.sock", "socket" },
	{ "/etc/localtime", "timezone" },
	{ "/etc/timezone", "timezone" },
	{ "/dev/null", "device" },
	{ "/dev/zero", "device" },
	{ "/dev/full", "device" },
	{ "/dev/random", "device" },
	{ "/dev/urandom", "device" },
	{ "/dev/tty", "device" },
};

#define NODE_PATH_REMEDY                                                                          \
	"an ordinary account's binds never show the node's files; use an operator's account, or " \
	"triton's own metrics and logs (docs/operating/metrics.md, docs/applications/logs.md)"

/* What monitors and collectors of logs bind to see the machine. Nobody means to sync these. */
static bool is_node_path(struct str path)
{
	static const char *const trees[] = {
		"/proc",           "/sys",
		"/var/lib/docker", "/var/lib/containerd",
		"/run/docker",     "/run/containerd",
		"/var/run/docker", "/var/run/containerd",
	};

	for (size_t i = 0; i < sizeof trees / sizeof *trees; i++) {
		struct str tree = str_of(trees[i]), below = str_drop(path, tree.n);

		if (str_starts(path, tree) && (!below.n || below.p[0] == '/'))
			return true;
	}
	return str_is(path, "/") || str_is(path, "/run") || str_is(path, "/var/run");
}

/* What every Linux has, and an empty directory in its place would break. */
static bool is_system_path(struct str path)
{
	static const char *const paths[] = {
		"/dev",
		"/dev/pts",
		"/dev/mqueue",
		"/dev/log",
		"/etc/passwd",
		"/etc/group",
		"/etc/shadow",
		"/etc/hosts",
		"/etc/hostname",
		"/etc/resolv.conf",
		"/etc/machine-id",
		"/etc/os-release",
		"/etc/ssl",
		"/etc/ssl/certs",
		"/etc/ssl/certs/ca-certificates.crt",
		"/usr/share/ca-certificates",
		"/usr/share/zoneinfo",
	};

	for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
		if (str_is(path, paths[i]))
			return true;
	return false;
}

static int confine_one(struct arena *a, struct mount_point *m, struct err *e)
{
	bool above;

	if (m->source.n > SYNC_PATH_MAX || str_has_nul(m->source))
		return err_set(e, EINVAL, "invalid bind source path: %s",
		               path_printable(a, m->source).p);
	if (str_ends(m->propagation, STR("shared")))
		return only_operator(false, "shared bind propagation", e);
	m->source = path_clean(a, m->source, &above);
	if (!m->source.n)
		m->source = STR("/");
	for (size_t i = 0; i < sizeof generated / sizeof *generated; i++) {
		if (str_is(m->source, generated[i].path)) {
			m->type = str_of(generated[i].type);
			return 0;
		}
	}
	m->type = STR("volume");
	m->name = STR(BIND_TREE);
	m->subpath = m->source;
	m->no_copy = true;
	return 0;
}

static void mount_drop(struct mount_points *mounts, size_t i)
{
	memmove(&mounts->v[i], &mounts->v[i + 1], (--mounts->n - i) * sizeof *mounts->v);
}

int binds_confine(struct arena *a, struct mount_points *mounts, struct err *e)
{
	for (size_t i = mounts->n; i-- > 0;) {
		struct mount_point *m = &mounts->v[i];

		if (!str_is(m->type, "bind"))
			continue;
		if (confine_one(a, m, e))
			return -1;
		if (str_is(m->source, CGROUP_MOUNT) && str_is(m->destination, CGROUP_MOUNT))
			mount_drop(mounts, i);
	}
	return 0;
}

/* Unlike other binds, an empty directory gets the image's files, as any volume does. */
static int volume_to_bind(struct arena *a, struct pairs options, struct mount_point *m,
                          struct err *e)
{
	const struct str *device = pairs_get(&options, STR("device")),
			 *flags = pairs_get(&options, STR("o"));
	const struct mount_point volume = *m;

	*m = (struct mount_point){
		.source = arena_printf(a, "%.*s/%.*s", STR_ARG(*device), STR_ARG(volume.subpath)),
		.destination = volume.destination,
		.rw = volume.rw,
		.create_source = true,
	};
	for (struct str rest = flags ? *flags : STR_NONE, flag; str_next(&rest, ',', &flag);)
		m->rw &= !str_is(flag, "ro");
	if (confine_one(a, m, e))
		return -1;
	m->no_copy = volume.no_copy || !m->rw;
	return 0;
}

/* Turns a bind of a path that inspect has shown into a mount of that volume. The path begins with
 * the data directory of whichever node has answered. An operator's other paths are the node's. */
static int mountpoint_resolve(struct req *r, struct view_txn *t, struct mount_point *m,
                              struct err *e)
{
	struct arena *a = &r->arena;
	struct str top = arena_printf(a, VOLUMES_PATH "/%.*s", STR_ARG(who(r)->login));
	struct str path = path_clean(a, m->source, &(bool){ false }), name, below;
	ptrdiff_t at = str_find_str(path, top);
	struct volume v = { 0 };

	if (at < 0 || !(str_is(m->type, "bind") || mount_in_tree(m)))
		return 0;
	name = path_name_after(str_drop(path, (size_t)at), top, &below);
	if (!name.n)
		return 0;
	if (view_get(t, a, key_make(a, KEY_VOLUME, who(r)->login, str_head(name, 255)),
	             volume_fields, &v, e) < 0)
		return -1;
	if (!v.name.n || !str_is(path_name_after(below, STR(""), &below), "_data"))
		return who(r)->operator_
		               ? 0
		               : err_set(e, EINVAL,
		                         "%s is not in the Mountpoint of any volume; mount the "
		                         "volume by its name, as in -v %s:%.*s",
		                         path_printable(a, path).p, path_printable(a, name).p,
		                         STR_ARG(str_head(m->destination, 100)));
	*m = (struct mount_point){ .type = STR("volume"),
		                   .name = v.name,
		                   .driver = v.driver,
		                   .subpath = str_drop(below, 1),
		                   .destination = m->destination,
		                   .mode = m->mode,
		                   .rw = m->rw,
		                   .create_source = m->create_source,
		                   .no_copy = true };
	return 0;
}

/* Returns 1 if the mount was of a volume that only names a path, 0 or -1. */
static int bind_volume_resolve(struct req *r, struct view_txn *t, struct mount_point *m,
                               struct err *e)
{
	bool describes_bind = !who(r)->operator_ && volume_is_host_path(&m->options) &&
	                      !volume_is_nfs(&m->options);
	struct arena *a = &r->arena;
	struct volume v = { 0 };

	if (!str_is(m->type, "volume") || mount_in_tree(m))
		return 0;
	if (m->name.n && view_get(t, a, key_make(a, KEY_VOLUME, who(r)->login, m->name),
	                          volume_fields, &v, e) < 0)
		return -1;
	if (describes_bind && v.name.n && !v.bind.n)
		return err_set(
			e, EINVAL,
			"volume %.*s exists without o=bind; remove it, or choose another name",
			STR_ARG(v.name));
	if (!v.bind.n && !describes_bind)
		return 0;
	return volume_to_bind(a, v.bind.n ? v.bind : m->options, m, e) ?: 1;
}

int bind_volumes_resolve(struct req *r, struct view_txn *t, struct mount_points *mounts,
                         struct err *e)
{
	for (struct mount_point *m = mounts->v; m < mounts->v + mounts->n; m++) {
		int rc = 1;

		for (int hops = 0; rc == 1 && hops < HOPS_MAX; hops++)
			rc = mountpoint_resolve(r, t, m, e) ?: bind_volume_resolve(r, t, m, e);
		if (rc)
			return rc < 0 ? -1
			              : err_set(e, EINVAL,
			                        "the volumes for %.*s name each other's Mountpoint "
			                        "as their device; mount the one that has the files",
			                        STR_ARG(str_head(m->destination, 100)));
	}
	return 0;
}

static void tun_add(struct arena *a, struct host_config *h, struct str path)
{
	const struct device_mapping tun = { .path_on_host = STR(TUN_DEVICE),
		                            .path_in_container = path,
		                            .cgroup_permissions = STR("rwm") };

	for (size_t i = 0; i < h->devices.n; i++)
		if (str_eq(h->devices.v[i].path_in_container, path))
			return;
	ARENA_APPEND(a, &h->devices, tun);
}

void tun_bind_convert(struct req *r, struct container *c, struct strs *warnings)
{
	for (size_t i = c->mounts.n; i-- > 0;) {
		const struct mount_point *m = &c->mounts.v[i];
		struct err why;

		if (!mount_in_tree(m) || !str_is(m->source, TUN_DEVICE))
			continue;
		if (!c->nesting && grant_need(who(r)->account, GRANT_NET_ADMIN,
		                              "binding the device " TUN_DEVICE, &why)) {
			strs_add(&r->arena, warnings, arena_str(&r->arena, str_of(why.msg)));
			continue;
		}
		tun_add(&r->arena, &c->host, m->destination);
		mount_drop(&c->mounts, i);
	}
}

int bind_tree_authorize(struct req *r, const char *action, struct err *e)
{
	const struct policy_resource tree = {
		.path = arena_printf(&r->arena, "/%.*s/binds", STR_ARG(who(r)->login)),
		.role_tags = api_active_role_ids(r),
	};

	return api_authorize(r, action, &tree, e);
}

/* `docker run --rm -v ./out:/out` asks for a place for results, and scripts read its output. */
static bool is_for_results(const struct container *c, const struct mount_point *m)
{
	return c->host.auto_remove && c->config.attach_stdout && !c->config.tty && m->rw &&
	       !str_starts(c->config.working_dir, m->destination);
}

static int report_missing(struct arena *a, const struct container *c, const struct mount_point *m,
                          struct strs *warnings, struct err *e)
{
	struct str path = str_head(m->source, 300);

	if (!m->create_source)
		return err_set(e, EINVAL,
		               "invalid mount config for type \"bind\": " MSG_NO_BIND_SOURCE
		               ": %.*s; %s",
		               STR_ARG(path), is_node_path(path) ? NODE_PATH_REMEDY : BIND_REMEDY);
	if (!is_for_results(c, m) && !is_node_path(path))
		strs_add(a, warnings,
		         arena_printf(
				 a,
				 "%.*s is a new, empty directory in the data center; " BIND_REMEDY,
				 STR_ARG(path)));
	return 0;
}

/* A failed deploy must be able to go back while the node of the project's files is lost. */
static bool may_go_unchecked(const struct create_request *q, const struct mount_point *m,
                             const struct err *e)
{
	return q->has_run && e->code != EPERM && !is_system_path(m->source);
}

static int check_sources(struct req *r, struct container *c, struct create_request *q,
                         struct err *e)
{
	auto_tree_session tree = { .r = r };
	struct strs *warnings = &q->warnings;

	for (size_t i = 0; i < c->mounts.n;) {
		const struct mount_point *m = &c->mounts.v[i++];
		uint32_t mode;

		if (!mount_in_tree(m))
			continue;
		if (tree_mode_read(&tree, m->source, &mode, e)) {
			if (may_go_unchecked(q, m, e))
				continue;
			return -1;
		}
		/* A tree has no devices, though a bind of /dev/shm gives it a /dev. */
		if ((!mode || str_is(m->source, "/dev")) && str_eq(m->source, m->destination) &&
		    is_system_path(m->source)) {
			strs_add(
				&r->arena, warnings,
				arena_printf(&r->arena,
			                     "the container keeps its own %.*s, because an "
			                     "ordinary account's binds never show the node's files",
			                     STR_ARG(m->source)));
			mount_drop(&c->mounts, --i);
			continue;
		}
		if (!mode && report_missing(&r->arena, c, m, warnings, e))
			return -1;
		if (is_node_path(m->source))
			strs_add(&r->arena, warnings,
			         arena_printf(
					 &r->arena,
					 "%.*s is a directory of the account: " NODE_PATH_REMEDY,
					 STR_ARG(str_head(m->source, 300))));
	}
	return 0;
}

int binds_prepare(struct req *r, struct container *c, struct create_request *q, struct err *e)
{
	bool uses_tree = false;

	for (struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++) {
		if (str_is(m->type, "bind") && str_is(who(r)->login, OPERATOR_ACCOUNT))
			m->type = str_is(m->source, BIND_OPERATOR_SOCKET) ? STR("socket")
			          : str_is(m->source, BIND_PROGRAM)       ? STR("program")
			                                                  : m->type;
		uses_tree |= mount_in_tree(m);
		if (str_is(m->type, "socket")) /* also one from --volumes-from */
			m->name = author_user_id(c->author);
	}
	if (!uses_tree || q->never_runs)
		return 0;
	/* The gate judges the mount, but this look at the tree tells which paths exist. */
	return bind_tree_authorize(r, "bindfiles", e) ?: check_sources(r, c, q, e);
}
